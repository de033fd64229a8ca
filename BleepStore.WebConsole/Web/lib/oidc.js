// Sign-in with OpenID Connect: the authorization code flow with PKCE. The tab keeps the state of the flow, so it does not matter which server responds.
import { request } from './http.js';
import { base64, sha256 } from './sign.js';

const STORAGE_KEY = 'bleepstore.oidc';

// The browser knows the console's public address even if a proxy hides it from the server.
const redirectUri = new URL('.', document.baseURI).href;

const base64url = bytes => base64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

const post = async (step, fields) =>
  (
    await request({
      method: 'POST',
      url: `${redirectUri}oidc/${step}`,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: new URLSearchParams(fields).toString(),
    })
  ).json;

function withQuery(address, parameters) {
  const url = new URL(address);
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  return url.href;
}

/** Sends the browser to the provider's sign-in page. */
export async function startSignIn() {
  const provider = await post('start'),
    flow = { provider, state: random(), nonce: random(), verifier: random(), hash: location.hash };
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(flow));
  location.assign(
    withQuery(provider.authorization_endpoint, {
      response_type: 'code',
      client_id: provider.client_id,
      scope: provider.scope,
      redirect_uri: redirectUri,
      state: flow.state,
      nonce: flow.nonce,
      code_challenge: base64url(sha256(flow.verifier)),
      code_challenge_method: 'S256',
    }),
  );
}

/**
 * Completes a sign-in if the provider has redirected to this page. Resolves to undefined otherwise.
 * Resolves to { token, name, sessionName, roles, signOutUrl }
 * @param showWaiting  called before the code is exchanged, which can take seconds
 */
export async function finishSignIn(showWaiting) {
  const response = new URLSearchParams(location.search);
  if (!response.has('code') && !response.has('error')) return undefined;

  // A flow can be completed only once, and its code must not stay in the browser's history.
  const flow = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null');
  sessionStorage.removeItem(STORAGE_KEY);
  history.replaceState(null, '', redirectUri + (flow?.hash ?? ''));

  // Check the state first, so that a crafted link cannot display its own error text.
  if (!flow || response.get('state') !== flow.state)
    throw new Error('This sign-in was not started in this tab, or was already used. Sign in again.');
  const { provider } = flow;
  if (response.has('iss') && response.get('iss') !== provider.issuer)
    throw new Error('The response came from a different identity provider. Sign in again.');
  if (response.has('error'))
    throw new Error(
      `The identity provider rejected the sign-in: ${response.get('error_description') ?? response.get('error')}`,
    );

  showWaiting();
  const result = await post('token', {
    code: response.get('code'),
    code_verifier: flow.verifier,
    nonce: flow.nonce,
    redirect_uri: redirectUri,
  });
  const signOutUrl =
    provider.end_session_endpoint &&
    withQuery(provider.end_session_endpoint, {
      client_id: provider.client_id,
      id_token_hint: result.id_token,
      post_logout_redirect_uri: redirectUri,
    });
  return {
    token: result.id_token,
    name: result.name,
    sessionName: result.session_name,
    roles: result.roles,
    signOutUrl,
  };
}
