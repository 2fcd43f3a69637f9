import type { Mutant } from '../../mutants.js';

const decoding = { suite: 'test/base/codec/decoder.test.ts', file: 'base/codec/decoder.ts' };
const roundTrips = { suite: 'test/base/codec/messagepack.', file: 'base/codec/utf8.ts' };
const inJsdom = { suite: 'test/tooling/jsdom-globals.system.test.ts', file: 'base/core/utf8.ts' };

/** Bugs that decoders have had, or might. Each must be found by its suite. */
export const codecMutants: readonly Mutant[] = [
  {
    ...decoding,
    name: 'room is reserved for what a header promises',
    find: "    if (this.#pending > this.#bytes.length - this.#at) this.#refuse('more is promised than there are bytes');\n",
    replace: '',
  },
  {
    ...decoding,
    name: 'values of one message have no limit',
    find: 'if (this.#values + this.#pending > maxValues)',
    replace: 'if (this.#pending > maxValues * 64)',
  },
  {
    ...decoding,
    name: 'bytes behind the value are ignored',
    find: "      if (this.#at !== bytes.length) this.#refuse('bytes follow the value');\n",
    replace: '',
  },
  {
    ...decoding,
    name: 'a key may be the prototype',
    find: "    if (key === '__proto__') this.#refuse('the key __proto__ is not allowed', at);\n",
    replace: '',
  },
  {
    ...decoding,
    name: 'integers beyond the safe range are rounded',
    find: 'Number.isSafeInteger(number) ? number',
    replace: 'number ? number',
  },
  {
    ...roundTrips,
    name: 'a byte-order mark is lost',
    find: ', ignoreBOM: true',
    replace: '',
  },
  {
    ...roundTrips,
    name: 'text with a lone surrogate that an encoder wrote is refused',
    find: 'part.length > MAX_SURROGATE_BYTES ? undefined : decodeWithSurrogates(part)',
    replace: 'undefined',
  },
  {
    ...roundTrips,
    name: 'a key is taken for another one with the same hash',
    find: 'if (text.charCodeAt(i) !== bytes[start + i]) return false;',
    replace: 'void bytes;',
  },
  {
    name: 'text that is not UTF-8 is decoded to something',
    suite: 'test/base/codec/decoder.test.ts',
    file: 'base/codec/utf8.ts',
    find: 'fatal: true',
    replace: 'fatal: false',
  },
  { ...inJsdom, name: 'loading needs TextEncoder', find: "typeof TextEncoder === 'function'", replace: 'true' },
  {
    ...inJsdom,
    name: 'a key outside ASCII is cut short without TextEncoder',
    find: 'written: bytes.length',
    replace: 'written: text.length',
  },
];
