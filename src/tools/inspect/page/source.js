/**
 * The status page's client for the server API: the access token, JSON requests, commands and the event stream.
 *
 * @typedef {import('../events.ts').InspectedEvent} InspectedEvent
 */

/** The server answered with an error. `code` is `unauthorized` if it refused the page's token, or the page has none. */
export class ServerError extends Error {
  /**
   * @param {string} message
   * @param {string | undefined} code
   */
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

/**
 * @param {unknown} error
 * @param {string} code
 */
export function hasCode(error, code) {
  return error instanceof ServerError && error.code === code;
}

/** The token's storage key. It includes the path, because inspections on one server may have different tokens. */
const TOKEN_KEY = `quorate token ${location.pathname}`;

/** The delay before the event stream reconnects. */
const RECONNECT_MS = 2000;

/**
 * Moves the token from the URL to session storage, so that it does not leak when the URL is shared. Returns whether the
 * URL had one. `URLSearchParams` would turn the `+` of a base64 token into a space.
 */
export function takeTokenFromUrl() {
  const [, token] = /^#token=(.*)$/s.exec(location.hash) ?? [];
  if (token === undefined) return false;
  try {
    setToken(decodeURIComponent(token));
  } catch {
    setToken(token); // it has a `%` of its own
  }
  history.replaceState(null, '', location.pathname + location.search);
  return true;
}

/** @param {string} token */
export function setToken(token) {
  sessionStorage.setItem(TOKEN_KEY, token.trim());
}

export function hasToken() {
  return sessionStorage.getItem(TOKEN_KEY) !== null;
}

/**
 * A valid token is printable ASCII. Any other is not sent, because `fetch` would throw instead of getting a refusal.
 *
 * @returns {Record<string, string>}
 */
function authorization() {
  const token = sessionStorage.getItem(TOKEN_KEY) ?? '';
  return /^[\x21-\x7e]+$/.test(token) ? { authorization: `Bearer ${token}` } : {};
}

/**
 * @param {string} path
 * @returns {Promise<any>}
 */
export async function fetchJson(path) {
  const response = await fetch(path, { headers: authorization(), signal: AbortSignal.timeout(5000) });
  if (response.ok) return response.json();
  const { error } = await response.json().catch(() => ({})); // a proxy may answer with HTML
  const code = response.status === 401 ? 'unauthorized' : error?.code;
  throw new ServerError(error?.message ?? `the server answered with ${response.status}`, code);
}

/**
 * Sends a command to the server.
 *
 * @param {string} path
 * @param {object} args
 * @returns {Promise<{ outcome: 'done' | 'failed' | 'unknown', result?: unknown, error?: { code?: string, message:
 *   string } }>}
 */
export async function sendCommand(path, args) {
  const headers = { ...authorization(), 'content-type': 'application/json' };
  try {
    const response = await fetch(path, { method: 'POST', headers, body: JSON.stringify(args) });
    return { outcome: 'unknown', ...(await response.json()) }; // the JSON of a proxy has no outcome
  } catch (error) {
    return { outcome: 'unknown', error: { message: `there was no answer: ${String(error)}` } };
  }
}

/**
 * Streams events until the signal aborts. Uses `fetch`, because `EventSource` cannot send the token.
 *
 * @param {(event: InspectedEvent) => void} listener
 * @param {AbortSignal} signal
 * @param {number} lastId
 */
export async function streamEvents(listener, signal, lastId) {
  let last = lastId;
  while (!signal.aborted) {
    try {
      const headers = { ...authorization(), accept: 'text/event-stream', 'last-event-id': `${last}` };
      const response = await fetch('events', { headers, signal });
      if (!response.ok || response.body === null) throw new Error(`the server answered with ${response.status}`);
      for await (const event of parseEvents(response.body)) {
        last = event.id;
        listener(event);
      }
    } catch {
      // The server is unreachable, or the page is hidden.
    }
    if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}

/**
 * @param {ReadableStream<Uint8Array>} body
 * @returns {AsyncGenerator<InspectedEvent>}
 */
async function* parseEvents(body) {
  const reader = body.pipeThrough(/** @type {any} */ (new TextDecoderStream())).getReader();
  let text = '';
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    text += next.value;
    const messages = text.split('\n\n');
    text = /** @type {string} */ (messages.pop());
    for (const message of messages) {
      const [, data] = /^data: (.*)$/m.exec(message) ?? [];
      if (data !== undefined) yield JSON.parse(data);
    }
  }
}
