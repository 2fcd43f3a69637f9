/** Decodes the inputs of a server, and refuses those whose values would not fit into the heap. */
import { isBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { SMALL_BYTES } from './budget.ts';
import { decodeValue, messagePack } from './codecs.ts';
import { availableHeapBytes, ELEMENTS_BYTES, HeapQuota, NEW_SHAPE_BYTES, OBJECT_BYTES } from './heap-quota.ts';
import { isPlainJson } from './json.ts';
import { scanMessagePack } from './messagepack-memory.ts';

/** No JSON needs more memory than this for each of its bytes. */
const MAX_JSON_GROWTH = 64;

/** ProtoJSON copies the parsed values before it counts the memory of their message. */
const PROTO_JSON_COPIES = 3;

/**
 * Like `decodeValue`, for untrusted input. Protobuf counts its own memory while it decodes.
 *
 * @throws MalformedError; QuorateError with code `too-large` or `overloaded`
 */
export function decodeInput(codec: Codec, input: unknown): unknown {
  if (!isBytes(input) || input.length <= SMALL_BYTES) return decodeValue(codec, input);
  checkJsonFits(codec, input);
  if (codec === messagePack) new HeapQuota().spend(scanMessagePack(input).memoryBytes);
  return decodeValue(codec, input);
}

/**
 * Checks that the values of a JSON text fit into the heap. `JSON.parse` cannot be stopped, so this is an estimate.
 *
 * @throws QuorateError with code `too-large` or `overloaded`
 */
export function checkJsonFits(codec: Codec, bytes: Uint8Array): void {
  if (bytes.length <= SMALL_BYTES || !(isPlainJson(codec) || 'fromJson' in codec)) return;
  const copies = isPlainJson(codec) ? 1 : PROTO_JSON_COPIES;
  if (copies * bytes.length * MAX_JSON_GROWTH > availableHeapBytes())
    new HeapQuota().spend(copies * estimateJsonMemory(bytes));
}

const [QUOTE, COMMA, COLON, BRACKET, BACKSLASH, BRACE] = [0x22, 0x2c, 0x3a, 0x5b, 0x5c, 0x7b];

function estimateJsonMemory(bytes: Uint8Array): number {
  const seenShapes = new Int32Array(4096);
  let total = 2 * bytes.length; // the text, and the strings in it
  let [stringHash, shape, isNumeric, hasElements] = [0, 0, false, false];
  for (let index = 0; index < bytes.length; index++) {
    const byte = bytes[index];
    if (byte === QUOTE) {
      const first = bytes[index + 1]!;
      isNumeric = (first >= 0x30 && first <= 0x39) || first === BACKSLASH; // a digit, which may be escaped
      for (stringHash = 1; ++index < bytes.length && bytes[index] !== QUOTE;) {
        if (bytes[index] === BACKSLASH) index++;
        stringHash = (Math.imul(stringHash, 131) + bytes[index]!) | 0;
      }
    } else if (byte === COLON && isNumeric) {
      total += hasElements ? NEW_SHAPE_BYTES : ELEMENTS_BYTES;
      hasElements = true;
    } else if (byte === COLON) {
      shape = Math.imul(shape + stringHash, 0x9e3779b1);
      if (seenShapes[shape >>> 20] !== shape) total += NEW_SHAPE_BYTES;
      seenShapes[shape >>> 20] = shape;
    } else if (byte === COMMA) total += 16;
    else if (byte === BRACKET || byte === BRACE) {
      total += OBJECT_BYTES;
      shape = 0;
      hasElements = false;
    }
  }
  return total;
}
