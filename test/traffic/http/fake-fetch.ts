import type { Fetch } from 'quorate/http';

/** A scripted reply: a status, a response, an error to reject with, or `'never'` to hang. */
export type Reply = number | Response | Error | 'never';

/** A request as received by a fake server. */
export interface FakeFetchRequest {
  readonly server: string;
  readonly path: string;
  readonly init: RequestInit;
}

/** A `fetch` that records its requests and uses no network. */
export function fakeFetch(reply: (server: string, sent: FakeFetchRequest) => Reply): {
  fetch: Fetch;
  sent: FakeFetchRequest[];
} {
  const sent: FakeFetchRequest[] = [];
  const fetch: Fetch = async (input, init = {}) => {
    const url = new URL(input instanceof Request ? input.url : input);
    const request = { server: url.host, path: url.pathname + url.search, init };
    sent.push(request);
    const answer = reply(url.host, request);
    const { signal } = init;
    if (answer === 'never')
      return await new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));
    if (answer instanceof Error) throw new TypeError('fetch failed', { cause: answer });
    return typeof answer === 'number' ? new Response(`by ${url.host}`, { status: answer }) : answer;
  };
  return { fetch, sent };
}

/** Creates a connection error in the style of Node.js. */
export function connectionError(code: string, syscall: string): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
}

export const refused = connectionError('ECONNREFUSED', 'connect');
export const reset = connectionError('ECONNRESET', 'read');
