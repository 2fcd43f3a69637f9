/** Lets a `fetch`-style handler find the Node.js request behind its `Request`, without importing Node.js modules. */
import { INTERNALS } from '../../core/copies.ts';

interface Socket {
  readonly remoteAddress?: string | undefined;
}

interface NodeRequest {
  readonly socket: Socket;
}

/** Records the Node.js request from which `fetchListener` has created a `Request`. */
export function setNodeRequest(request: Request, incoming: NodeRequest): void {
  Object.defineProperty(request, INTERNALS, { value: incoming });
}

/** The Node.js request behind a `Request`, if `fetchListener` has created it. */
export function nodeRequestOf(request: Request): NodeRequest | undefined {
  return (request as { readonly [INTERNALS]?: NodeRequest })[INTERNALS];
}

/** The IP address of a socket's peer. A dual-stack socket's `::ffff:10.0.0.1` becomes `10.0.0.1`. */
export function remoteAddressOf({ remoteAddress }: Socket): string | undefined {
  return remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
}
