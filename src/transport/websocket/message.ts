/**
 * The largest WebSocket message sent or accepted, in bytes. A message is fully buffered before parsing, so this bounds
 * the memory that an unidentified peer can occupy. Frames may span messages.
 */
export const MAX_MESSAGE_BYTES = 64 * 1024;

/** Splits `bytes` into parts of at most {@link MAX_MESSAGE_BYTES}, and calls `send` with each. */
export function sendInParts(bytes: Uint8Array, send: (part: Uint8Array, last: boolean) => void): void {
  for (let at = 0; at < bytes.length; at += MAX_MESSAGE_BYTES) {
    const end = Math.min(at + MAX_MESSAGE_BYTES, bytes.length);
    send(bytes.subarray(at, end), end === bytes.length);
  }
}
