name: Bug report
description: Report behavior that is wrong, or that differs from the manual or from S3.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not report a vulnerability here. Follow SECURITY.md instead.

        This report is public. Remove secret keys, tokens, passwords and presigned URLs from everything that you paste.
  - type: textarea
    id: problem
    attributes:
      label: Problem
      description: What happened, and what did you expect? Include the exact error message.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: Give the commands or requests, and the name and version of the S3 client.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `bleepstore --version`, and the commit if you built from `main`.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Status
      description: >-
        The output of `bleepstore status --json`, run on the server's host. It can contain host names, paths, bucket names and access key IDs.
        If the command fails, paste its error.
      render: json
    validations:
      required: true
  - type: textarea
    id: deployment
    attributes:
      label: Deployment
      description: The operating system, the installation method, the number of servers and disks, any proxy, and the configuration without secrets.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The server's log around the failure. For a failed request, add its entry from `bleepstore trace`.
      render: text
