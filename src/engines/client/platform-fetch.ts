/**
 * The only caller of the global `fetch`. In Node.js it keeps requests on HTTP/1.1: over HTTP/2, `fetch` fails the
 * requests that a graceful GOAWAY turns away, and keeps using a dead connection (decision 49).
 */

/** The part of an undici `Dispatcher` that `fetch` uses. */
interface Dispatcher {
  readonly isMockActive?: boolean;
  dispatch(options: object, handler: object): boolean;
}

/**
 * The dispatcher that `setGlobalDispatcher` from undici stores. The version is that of the handler interface. It is
 * missing outside Node.js, and in sandboxes such as Jest's.
 */
function globalDispatcher(version: 1 | 2): Dispatcher | undefined {
  return Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`)) as Dispatcher | undefined;
}

const HTTP1_DISPATCHER: Dispatcher = {
  // A framework may have replaced the global `fetch` with that of the undici package, whose handlers can be version 1.
  dispatch: (options, handler) =>
    globalDispatcher('onRequestStart' in handler ? 2 : 1)!.dispatch({ ...options, allowH2: false }, handler),
};

/**
 * Calls the global `fetch`, through the program's global dispatcher but without HTTP/2. A `dispatcher` in `init` is used
 * unchanged.
 *
 * @param send - by default it is looked up on each call, because programs and tests may replace it
 */
export function platformFetch(input: string | URL | Request, init?: RequestInit, send = fetch): Promise<Response> {
  Reflect.get(globalThis, 'Response'); // Node.js loads undici, and creates the dispatcher, on first use
  const dispatcher = globalDispatcher(2);
  const hasOwnDispatcher = (init as { readonly dispatcher?: unknown } | undefined)?.dispatcher !== undefined;
  if (dispatcher === undefined || dispatcher.isMockActive === true || hasOwnDispatcher) return send(input, init);
  // Hidden, so that a mock sees equal arguments, and a wrapper that copies `init` keeps its own dispatcher. The wrapper of
  // Next.js copies `init` and has no dispatcher, so it must see ours.
  const property = { value: HTTP1_DISPATCHER, enumerable: '__nextPatched' in send, writable: true, configurable: true };
  return send(input, Object.defineProperty({ ...init }, 'dispatcher', property));
}

/**
 * Returns the function to call for the option `fetch`. A custom function gets no dispatcher, since it may have its own.
 *
 * @throws InvalidOptionError
 */
export function resolveFetch<Custom extends (url: string, init: RequestInit) => Promise<Response>>(
  option: Custom | undefined,
): Custom | typeof fetch {
  if (option === undefined) return platformFetch;
  const global = globalThis.fetch;
  if ((option as unknown) !== global) return option;
  const send: typeof fetch = (input, init) => platformFetch(input, init, global);
  return send;
}
