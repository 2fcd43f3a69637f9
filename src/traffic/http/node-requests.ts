/** Lets a `fetch`-style handler find the Node.js request behind its `Request`, without importing Node.js modules. */
import { sharedWeakMap } from '../../base/core/copies.ts';

interface Socket {
  readonly remoteAddress?: string | undefined;
}

/** The Node.js request from which `fetchListener` created each `Request`. */
export const nodeRequests = /* @__PURE__ */ sharedWeakMap<Request, { readonly socket: Socket }>('http.nodeRequests');

/** The IP address of a socket's peer. A dual-stack socket's `::ffff:10.0.0.1` becomes `10.0.0.1`. */
export function remoteAddressOf({ remoteAddress }: Socket): string | undefined {
  return remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
}
