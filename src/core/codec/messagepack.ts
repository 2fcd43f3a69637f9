import { checkBytes, copyBytes } from '../bytes.ts';
import type { Codec } from '../codec.ts';
import { checkNumber } from '../options.ts';
import { Decoder } from './decoder.ts';
import { explainFailure, NotEncodableError } from './encode-error.ts';
import { Encoder } from './encoder.ts';

/** Limits of {@link messagePackCodec}. Use the same limits on both sides. */
export interface MessagePackOptions {
  /**
   * How deep values may be nested: a number has depth 1, an array around it 2.
   *
   * @defaultValue 64. That is enough for this library's messages, and cannot overflow the stack
   */
  readonly maxDepth?: number;
  /**
   * The maximum number of values in one message, including map keys. This limits the memory that hostile input can use:
   * an empty map takes one byte on the wire and about sixty in memory.
   *
   * @defaultValue 1,048,576. That many small objects take about 64 MiB of memory
   */
  readonly maxValues?: number;
}

/**
 * A MessagePack codec whose decoder is safe for untrusted bytes. It encodes null, booleans, finite numbers, strings,
 * byte arrays, arrays and plain objects. It omits object fields that are undefined, and rejects all other values. -0
 * becomes 0. A string with a lone surrogate is rejected if it has more than 50 characters. A shorter one arrives
 * unchanged, but the decoders of other languages reject it.
 *
 * Do not compare values by their bytes: equal objects encode differently if their keys were added in a different order.
 *
 * @returns a codec whose `encode` throws {@link NotEncodableError} and whose `decode` throws `MalformedError`. Both
 * take time linear in the size of the value
 * @throws InvalidOptionError
 */
export function messagePackCodec(options: MessagePackOptions = {}): Codec {
  const maxDepth = checkNumber('maxDepth', options.maxDepth ?? 64, { min: 1, max: 1024 });
  const maxValues = checkNumber('maxValues', options.maxValues ?? 1 << 20, { min: 1 });
  const encoder = new Encoder({ maxDepth, maxValues });
  const decoder = new Decoder({ maxDepth, maxValues });
  const encodeShared = (value: unknown): Uint8Array => {
    try {
      return encoder.encode(value);
    } catch (error) {
      throw error instanceof NotEncodableError ? error : explainFailure(value, maxDepth, error);
    }
  };
  return {
    encode: (value) => copyBytes(encodeShared(value)),
    encodeShared,
    decode: (bytes) => decoder.decode(checkBytes('bytes', bytes)),
  };
}
