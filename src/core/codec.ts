/**
 * Turns structured values into bytes and back, for values that cross a process boundary or go to a disk. Values are
 * null, booleans, finite numbers, strings, byte arrays, arrays and plain objects.
 */
export interface Codec {
  /** Encodes a value. The returned bytes are never changed later. Their `buffer` may also hold other data. */
  encode(value: unknown): Uint8Array;
  /**
   * Encodes a value into memory that the next call of this codec overwrites. Use it only if you copy the bytes at once,
   * as a transport does when it appends them to its send buffer. Optional; without it, callers use `encode`.
   */
  encodeShared?(value: unknown): Uint8Array;
  /**
   * Decodes untrusted bytes. Byte arrays in the result may share memory with `bytes`, so do not reuse `bytes`.
   *
   * @throws MalformedError if the bytes are not a valid encoding, or exceed a limit of the codec
   */
  decode(bytes: Uint8Array): unknown;
}
