import type { WebSocket, WebSocketServer } from 'ws';
import { loadOptional } from '../../../../base/core/optional-package.js';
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
export function loadWs(): Promise<Ws> {
  return loadOptional('ws', 'the WebSocket transport for Node.js', () => import('ws'));
}
