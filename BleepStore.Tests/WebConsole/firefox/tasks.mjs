// Does the console's main tasks in Firefox, with the mouse and the keyboard. FirefoxTests prepares the bucket, and checks it afterward.
// Usage: node tasks.mjs FIREFOX FOLDER_URL ACCESS_KEY SECRET_KEY
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import puppeteer from 'puppeteer-core';

const [executablePath, url, accessKey, secret] = process.argv.slice(2);
const TIMEOUT = 90_000;

await using home = await mkdtempDisposable(join(tmpdir(), 'bleepstore-firefox-'));
const env = { HOME: home.path };
await using browser = await puppeteer.launch({ browser: 'firefox', executablePath, env, timeout: TIMEOUT });
const page = await browser.newPage(),
  errors = [];
page.setDefaultTimeout(TIMEOUT);
page.on('pageerror', error => errors.push(error.message));
await page.setViewport({ width: 1280, height: 900 });

// Runs in the page. Returns the middle of the control, but only if the mouse can reach it there.
function aim(name) {
  const isMoving = document.getAnimations().some(({ effect }) => effect.getTiming().iterations !== Infinity);
  if (isMoving || document.querySelector('[aria-busy=true]:not(button)')) return undefined;
  for (const control of document.querySelectorAll('button, a, label, input')) {
    if (control.disabled || (control.ariaLabel ?? control.textContent) !== name) continue;
    const { left, top, width, height } = control.getBoundingClientRect(),
      spot = [left + width / 2, top + height / 2];
    if (control.contains(document.elementFromPoint(...spot))) return spot;
  }
  return undefined;
}

async function click(...names) {
  for (const name of names) {
    console.log(`Click ${name}`);
    const [x, y] = await (await page.waitForFunction(aim, {}, name)).jsonValue();
    await page.mouse.click(x, y);
  }
}

async function type(label, text) {
  await click(label);
  await page.keyboard.type(text);
}

async function see(text, selector = 'body') {
  console.log(`Wait for ${text}`);
  await page.waitForFunction((s, t) => document.querySelector(s)?.innerText.includes(t), {}, selector, text);
}

const listed = (name, isListed = true) =>
  page.waitForSelector(`[aria-label="Actions for ${name}"]`, { hidden: !isListed });

await page.goto(url);
await type('Access key', accessKey);
await type('Secret key', secret);
await click('Sign in');
await listed('a.txt');

await (await page.$('[aria-label="Files to upload"]')).uploadFile(join(import.meta.dirname, 'package.json'));
await listed('package.json');
await see('uploaded', '.tray');
await click('Actions for docs', 'Rename');
await see('Rename docs', 'dialog');
await page.keyboard.type('papers\n');
await listed('docs', false);
await click('Actions for package.json', 'Move to…');
await see('Move package.json', 'dialog');
await click('papers', 'Move here');
await listed('package.json', false);

await click('Close', 'a.txt');
await see('first draft', 'dialog');
await click('More actions', 'Delete');
await listed('a.txt', false);
await click('Undo');
await listed('a.txt');

await click('Lifecycle', 'Add a rule: Rules', 'Delete files');
await type('Days until files are deleted', '7');
await click('Save');
await see('every file in this bucket');
await click('Save and delete');
await see('Rule 1');
await click('Access', 'Block all: Public access');
await see('All public access is blocked.');
await click('Activity');
await see('Charts of the busiest buckets');
await click('Server');
await see('Pending events');

assert.deepEqual(errors, []);
