// Starts browser downloads in a hidden iframe, so that they stream to disk without leaving the page.
import { h } from './dom.js';
import { checkSession, RequestError } from './http.js';

function errorIn({ contentDocument: page }) {
  if (!page)
    return new RequestError(
      0,
      'DownloadFailed',
      'The download failed. The server or a proxy rejected it, or cannot be reached.',
    );

  // The console's endpoints respond with text, S3 with XML, and a proxy with a page.
  const reason =
    page.contentType === 'text/plain'
      ? page.body.textContent
      : (page.querySelector('Message')?.textContent ?? page.title);
  return new Error(`The download failed. ${reason || 'The server or a proxy rejected it.'}`);
}

function frame() {
  const element = h('iframe', { hidden: true, name: `download-${Date.now()}-${Math.random()}`, title: 'Download' });
  document.body.append(element);
  setTimeout(() => element.remove(), 600_000);

  // An attachment loads no document, but an error response does.
  const refusal = new Promise(resolve => {
    element.addEventListener('load', () => {
      if (element.contentDocument?.URL === 'about:blank') return;
      resolve(errorIn(element));
      checkSession().catch(() => {});
    });
  });
  return { element, refusal };
}

/** Downloads a URL that responds with an attachment. Returns a promise that resolves only if the download is refused, to the error. */
export function download(url) {
  const { element, refusal } = frame();
  element.src = url;
  return refusal;
}

/** Posts a form and downloads the response, like `download`. */
export function downloadWithPost(url, fields) {
  const { element, refusal } = frame();
  const form = h(
    'form',
    { method: 'post', action: url, target: element.name, hidden: true },
    Object.entries(fields).map(([name, value]) => h('textarea', { name, value })),
  );
  document.body.append(form);
  form.submit();
  form.remove();
  return refusal;
}
