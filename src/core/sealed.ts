/**
 * The prefix of sealed (encrypted) journal records and checkpoints. Its first byte is unused by MessagePack and by all
 * other formats of this library. Its second byte is the format version.
 */
export const SEALED: Uint8Array = /* @__PURE__ */ Uint8Array.of(0xc1, 1);

/** Whether a record or a checkpoint is encrypted. */
export function isSealed(data: Uint8Array): boolean {
  return data[0] === SEALED[0] && data[1] === SEALED[1];
}
