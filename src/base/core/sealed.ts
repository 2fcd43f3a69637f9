/**
 * The prefix of encrypted records and checkpoints: a byte that neither MessagePack nor any format of this library
 * starts with, then the format version.
 *
 * @internal
 */
export const SEALED: Uint8Array = /* @__PURE__ */ Uint8Array.of(0xc1, 1);

/** Whether a record or a checkpoint is encrypted. @internal */
export function isSealed(data: Uint8Array): boolean {
  return data[0] === SEALED[0] && data[1] === SEALED[1];
}
