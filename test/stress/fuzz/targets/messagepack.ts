import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { tryDecode, ensure, ensureSame, isWellFormed, sizeOf, type Target } from '../target.ts';
import { anyValue } from '../values.ts';

const codec = messagePackCodec();
const MAX_DEPTH = 64;

/** Fuzzes the MessagePack codec, including its pre-scan of headers. */
export const messagepack: Target = {
  name: 'messagepack',
  valid: (random) => codec.encode(anyValue(random, 4)),
  check(input) {
    const result = tryDecode(() => codec.decode(input));
    if (result === undefined) return 'rejected';
    const { value } = result;
    ensureFitsModel(value, 1);
    ensure(sizeOf(value) <= 3 * input.length, `${sizeOf(value)} bytes and values came out of ${input.length} bytes`);
    if (isWellFormed(value)) ensureSame('decoded, encoded, decoded', value, codec.decode(codec.encode(value)));
    return 'accepted';
  },
};

/** Checks that a value fits the codec's value model; see `docs/guide/codec.md`. */
function ensureFitsModel(value: unknown, depth: number): void {
  ensure(depth <= MAX_DEPTH, `nested ${depth} deep`);
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return;
  if (typeof value === 'number') return ensure(Number.isFinite(value), `the number ${value}`);
  ensure(typeof value === 'object', `a ${typeof value}`);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Uint8Array.prototype) return;
  if (Array.isArray(value)) {
    for (const part of value) ensureFitsModel(part, depth + 1);
    return;
  }
  ensure(prototype === Object.prototype, 'an object with another prototype');
  ensure(!Object.hasOwn(value, '__proto__'), 'the key __proto__');
  for (const part of Object.values(value)) ensureFitsModel(part, depth + 1);
}
