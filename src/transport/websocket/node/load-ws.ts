import type { WebSocket, WebSocketServer } from 'ws';
import { exportsOf, missingPackageError } from '../../../core/optional-package.ts';
import { MAX_MESSAGE_BYTES } from '../message.ts';

/** The parts of the `ws` package that the transport uses. */
export interface Ws {
  readonly WebSocket: typeof WebSocket;
  readonly WebSocketServer: typeof WebSocketServer;
}

/**
 * Options for all WebSockets. Compression is off: it costs memory per connection, and can leak encrypted data (CRIME).
 */
export const WS_OPTIONS = { maxPayload: MAX_MESSAGE_BYTES, perMessageDeflate: false };

/**
 * Loads the package `ws`, an optional peer dependency.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadWs(): Promise<Ws> {
  try {
    return exportsOf(await import('ws'));
  } catch (cause) {
    throw missingPackageError('ws', 'the WebSocket transport for Node.js', cause);
  }
}
