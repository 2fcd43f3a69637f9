/** Keeps a transport from decoding an RPC message whose values would not fit into the heap. */
import type { Codec } from '../../core/codec.ts';
import type { QuorateError } from '../../core/errors.ts';
import type { Channel } from '../../core/transport.ts';
import type { LocalChannel } from '../../transport/port.ts';
import { SMALL_BYTES } from './budget.ts';
import { HeapQuota } from './heap-quota.ts';
import { scanMessagePack } from './messagepack-memory.ts';

/** Takes the place of an input that was not decoded, so that the server can refuse its call. */
export class UndecodedInput {
  readonly error: QuorateError;

  constructor(error: QuorateError) {
    this.error = error;
  }
}

/** Makes a channel treat a message that does not fit as malformed. A custom channel cannot be guarded. */
export function guardMessages(channel: Channel): void {
  (channel as Partial<LocalChannel>).guardDecoding?.(decodeIfFits);
}

/** Like {@link guardMessages}, but only the call with such a message fails, and not its connection. */
export function guardCalls(channel: Channel): void {
  (channel as Partial<LocalChannel>).guardDecoding?.((codec, bytes) => {
    try {
      checkFits(bytes);
    } catch (error) {
      return withoutBody(codec, bytes, error as QuorateError);
    }
    return codec.decode(bytes);
  });
}

/** @throws QuorateError with code `too-large` or `overloaded` */
function checkFits(bytes: Uint8Array): void {
  if (bytes.length > SMALL_BYTES) new HeapQuota().spend(scanMessagePack(bytes).memoryBytes);
}

function decodeIfFits(codec: Codec, bytes: Uint8Array): unknown {
  checkFits(bytes);
  return codec.decode(bytes);
}

/** The type bytes of an empty map and an empty array. Their low four bits hold the number of entries. */
const [FIXMAP, FIXARRAY] = [0x80, 0x90];

/** The envelope of a request or a reply has fewer fields than this. */
const MAX_FIELDS = 16;

/**
 * Decodes only the envelope of a request or a reply, and the head of a call, field by field.
 *
 * @throws `error` if the message is neither
 */
function withoutBody(codec: Codec, bytes: Uint8Array, error: QuorateError): unknown {
  let offset = 1;
  const next = (): unknown => {
    const [start, { end }] = [offset, scanMessagePack(bytes, offset)];
    if (end - start > SMALL_BYTES) throw error;
    return codec.decode(bytes.subarray(start, (offset = end)));
  };
  const fieldCount = bytes[0]! - FIXMAP;
  if (fieldCount < 0 || fieldCount >= MAX_FIELDS) throw error;
  const fields = new Map<unknown, unknown>();
  for (let index = 0; index < fieldCount; index++) {
    const name = next();
    if (name !== 'body') {
      fields.set(name, next());
      continue;
    }
    const { end } = scanMessagePack(bytes, offset);
    const isCall = fields.get('type') === 'request' && (bytes[offset++]! & 0xf0) === FIXARRAY;
    if (isCall) fields.set(name, [next(), new UndecodedInput(error), 0]);
    offset = end;
  }
  const envelope: unknown = Object.fromEntries(fields);
  if (fields.has('body')) return envelope;
  if (fields.get('type') !== 'reply') throw error;
  return { ...(envelope as object), type: 'error', code: error.code, message: error.message, outcome: 'unknown' };
}
