# Builds the manual as a site that works without a server or a network. See CONTRIBUTING.md.
site_name: BleepStore
site_dir: bin/manual
strict: true

# The hook adds the linked files from outside docs, and takes the navigation from docs/README.md.
hooks: [docs/site/hooks.py]
watch: [README.md, ARCHITECTURE.md, CHANGELOG.md, CONTRIBUTING.md, SECURITY.md]
exclude_docs: /site/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  # The default fonts are loaded from the network.
  font: false
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

plugins:
  - offline
  - search:
      # Also split settings and metrics, such as storage.repair_rate, at their dots.
      separator: '[\s\-,:!=\[\]()"`/]+|\.(?!\d)|&[lg]t;'

extra:
  # Lets the search run from a file: URL. The theme would otherwise download this script.
  polyfills: [assets/iframe-worker.js]

markdown_extensions:
  - sane_lists
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
