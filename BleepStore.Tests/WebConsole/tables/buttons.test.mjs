// Fails if the console has a button or menu item that no browser test names. ScriptTableTests runs it with "node --test".
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';

const read = (folder, pattern) =>
  globSync(pattern, { cwd: join(import.meta.dirname, folder) }).map(file => ({
    file: file.replaceAll('\\', '/'),
    text: readFileSync(join(import.meta.dirname, folder, file), 'utf8'),
  }));

// The ways in which the console declares a control. A label that is computed counts up to its first variable.
const LABEL = /['`]([A-Z][^'`$]*)/.source;
const DECLARATIONS = [
  `\\b(?:button|tool|act|action|confirmed|offerMore)\\(\\s*${LABEL}`,
  `\\baction: ${LABEL}`,
  `\\[\\s*${LABEL}',\\s*(?:'[a-z]+',\\s*)?(?:async )?\\(\\) =>`,
  `(?:&& \\[|\\[\\[|actions: \\[\\[)${LABEL}',\\s*(?:'[a-z]+',\\s*)?[a-z]\\w*[,\\]]`,
].map(source => new RegExp(source, 'g'));

// The pages for users and accounts are not covered.
const EXEMPT = /^(administration\/(accounts|identity|lists)|panels\/secret)\.js$/;

const labelsOf = text =>
  new Set(
    DECLARATIONS.flatMap(pattern => [...text.matchAll(pattern)].map(([, label]) => label.replace(/(:| from)? $/, ''))),
  );

const tests = read('..', '*.cs')
  .map(({ text }) => text)
  .join('\n');
const isNamed = label => ['"', ':', ' '].some(end => tests.includes(`"${label}${end}`));

for (const { file, text } of read('../../../BleepStore.WebConsole/Web', '**/*.js'))
  if (labelsOf(text).size && !EXEMPT.test(file))
    test(`a browser test names each button of ${file}`, () =>
      assert.deepEqual(
        [...labelsOf(text)].filter(label => !isNamed(label)),
        [],
      ));
