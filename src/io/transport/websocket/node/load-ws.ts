import type { WebSocket, WebSocketServer } from 'ws';
import { exportsOf, notLoaded, olderThan } from '../../../../base/core/optional-package.js';
import { MAX_MESSAGE_BYTES } from '../message.js';

/** The package `ws`, as far as it is used. */
export interface Ws {
  readonly WebSocket: typeof WebSocket;
  readonly WebSocketServer: typeof WebSocketServer;
}

/** For all WebSockets. Compression would cost memory for each connection, and can give away what is encrypted (CRIME). */
export const PLAIN = { maxPayload: MAX_MESSAGE_BYTES, perMessageDeflate: false };

/**
 * Loads the package `ws`, an optional peer: only those who use this transport install it.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadWs(): Promise<Ws> {
  try {
    const ws = exportsOf(await import('ws'));
    // Bun has a module of its own under this name.
    if (!('bun' in process.versions) && !limitsPongs(ws)) throw olderThan('ws', '8.23');
    return ws;
  } catch (cause) {
    throw notLoaded('ws', 'the WebSocket transport for Node.js', cause);
  }
}

/** Older versions queue answers to pings without limit. */
function limitsPongs({ WebSocketServer }: Partial<Ws>): boolean {
  return WebSocketServer !== undefined && 'maxPendingAutoPongs' in new WebSocketServer({ noServer: true }).options;
}
