import { decode as libraryDecode, encode as libraryEncode } from '@msgpack/msgpack';
import * as fc from 'fast-check';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { messagePackCodec, NotEncodableError } from '../../../src/entries/codec.ts';
import { isQuorateError, MalformedError } from '../../../src/entries/core.ts';
import { budget } from '../../support/budget.ts';
import { codePoint } from '../../support/code-point.ts';
import { codec } from './messagepack-fixtures.ts';

/** Generates any supported value. Strings are well-formed Unicode. */
const value = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.constantFrom(null, true, false),
    fc.integer(),
    fc.maxSafeInteger(),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0), // MessagePack integers have no -0
    fc.string({ unit: codePoint }),
    fc.uint8Array({ maxLength: 300 }),
    fc.array(tie('value'), { maxLength: 20 }),
    fc.dictionary(
      fc.string({ unit: 'grapheme' }).filter((key) => key !== '__proto__'),
      tie('value'),
      { noNullPrototype: true },
    ),
  ),
})).value;

describe('messagePackCodec', () => {
  it('round-trips every supported value', async () => {
    await fc.assert(
      fc.property(value, (sent) => {
        expect(codec.decode(codec.encode(sent))).toEqual(sent);
      }),
      { numRuns: budget(100, 500) },
    );
  });

  it('encodes and decodes like the reference library', async () => {
    await fc.assert(
      fc.property(value, (sent) => {
        const bytes = libraryEncode(sent);
        expect(codec.encode(sent)).toEqual(bytes);
        expect(codec.decode(bytes)).toEqual(libraryDecode(bytes));
      }),
      { numRuns: budget(60, 300) },
    );
  });

  it('encodes lone surrogates in short strings like the reference library', async () => {
    const unit = fc.constantFrom('a', 'é', '語', '\ud83d', '\ude00', '\udbff', '\udc00', '\ufffd');
    const property = fc.property(fc.string({ unit, maxLength: 50, size: 'max' }), (text) => {
      expect(codec.encode(text)).toEqual(libraryEncode(text));
      expect(codec.decode(codec.encode(text))).toBe(text);
    });
    await fc.assert(property, { numRuns: budget(60, 500) });
  });

  it('refuses a lone surrogate in a string or key of over 50 characters, with its path', () => {
    const cut = `${'a'.repeat(50)}\ud83d`;
    expect(() => codec.encode({ a: [cut] })).toThrow('a[0] has a lone surrogate');
    expect(() => codec.encode({ a: { [cut]: 1 } })).toThrow('a has a key that has a lone surrogate');
    for (const text of [cut.slice(1), `${cut}\ude00`]) expect(codec.decode(codec.encode(text))).toBe(text);
  });

  it('does not decode a string that it could not encode again', () => {
    const bytes = Uint8Array.of(0xd9, 53, ...Array<number>(50).fill(97), 0xed, 0xa0, 0xbd);
    expect(() => codec.decode(bytes)).toThrow('not UTF-8');
  });

  it('encodes a value whose getter calls `encode` reentrantly', () => {
    const sent = {
      first: 'before',
      get inner(): Uint8Array {
        return codec.encode('inside');
      },
    };
    expect(codec.decode(codec.encode(sent))).toEqual({ first: 'before', inner: libraryEncode('inside') });
  });

  it('either decodes random bytes or throws a `malformed` error', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          codec.decode(bytes);
        } catch (error) {
          expect(isQuorateError(error, 'malformed')).toBe(true);
        }
      }),
      { numRuns: budget(300, 5000) },
    );
  });

  it('rejects an encoding that is truncated or has trailing bytes', async () => {
    await fc.assert(
      fc.property(value, fc.nat(), (sent, where) => {
        const bytes = codec.encode(sent);
        expect(() => codec.decode(bytes.subarray(0, where % bytes.length))).toThrow(MalformedError);
        expect(() => codec.decode(new Uint8Array([...bytes, 0xc0]))).toThrow(MalformedError);
      }),
    );
  });

  it('returns a separate buffer from each `encode` call', () => {
    const first = codec.encode({ a: 1 });
    codec.encode({ b: 2 });
    expect(codec.decode(first)).toEqual({ a: 1 });
    expect(first.buffer.byteLength).toBe(first.length);
  });

  it('keeps working after a huge value and after a failure', () => {
    expect(codec.decode(codec.encode(new Uint8Array(5 << 20)))).toHaveLength(5 << 20);
    expect(() => codec.encode([1, { bad: Number.NaN }])).toThrow(NotEncodableError);
    expect(() => codec.decode(Uint8Array.of(0x91, 0x81, 0xc1))).toThrow(MalformedError);
    expect(codec.decode(codec.encode(['fine']))).toEqual(['fine']);
  });

  it('round-trips strings with a byte-order mark, and short strings with a lone surrogate', () => {
    for (const text of [
      '\ufeffshort',
      `\ufeff${'x'.repeat(300)}`,
      '\ud800',
      'é\udc00日\ud800',
      `${'x'.repeat(49)}\udfff`,
    ]) {
      expect(codec.decode(codec.encode([text, { [text]: text }]))).toEqual([text, { [text]: text }]);
    }
  });

  it('decodes a key correctly regardless of the keys decoded before it', () => {
    const keys = ['a', 'aa', 'é', 'Ã©', 'key', 'kez', ''];
    const again = [...keys, ...keys.toReversed(), ...keys];
    for (const key of again) expect(codec.decode(codec.encode({ [key]: 1 }))).toEqual({ [key]: 1 });
  });

  it('accepts a Uint8Array from another realm, and decodes to a plain Uint8Array', () => {
    const foreign = runInNewContext('new Uint8Array([1, 2, 3])') as Uint8Array;
    const bytes = codec.encode({ value: foreign });
    expect(codec.decode(bytes)).toEqual({ value: Uint8Array.of(1, 2, 3) });
    const { value } = codec.decode(Buffer.from(bytes)) as { value: object };
    expect(Object.getPrototypeOf(value)).toBe(Uint8Array.prototype);
  });

  it('refuses to decode input that is not a Uint8Array', () => {
    expect(() => codec.decode('text' as unknown as Uint8Array)).toThrow('bytes is "text"; it must be a Uint8Array');
  });

  it('leaves out fields that are undefined', () => {
    expect(codec.decode(codec.encode({ a: undefined, b: null }))).toEqual({ b: null });
  });
});

describe('unencodable values', () => {
  class Point {
    x = 1;
  }
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const cases: readonly [string, unknown, string][] = [
    ['undefined', undefined, 'the value is undefined'],
    ['undefined in an array', { a: [1, undefined] }, 'a[1] is undefined'],
    ['a hole in an array', { a: new Array(1) }, 'a[0] is undefined'],
    ['NaN', Number.NaN, 'the value is NaN'],
    ['an infinite number', { a: { b: -Infinity } }, 'a.b is -Infinity'],
    ['a bigint', [10n], '[0] is a bigint'],
    ['a function', { f: () => 1 }, 'f is a function'],
    ['a symbol', [Symbol('s')], '[0] is a symbol'],
    ['a Map', { entries: [{ data: new Map() }] }, 'entries[0].data is a Map'],
    ['a Set', new Set(), 'is a Set'],
    ['a Date', { at: new Date(0) }, 'at is a Date'],
    ['an instance of a class', [new Point()], '[0] is a Point'],
    [
      'an instance of a class without a name',
      new (class {
        x = 1;
      })(),
      'the value is a special object;',
    ],
    ['a view that is no byte array', new Float64Array(1), 'is a Float64Array'],
    ['an own key __proto__', JSON.parse('{"a":{"__proto__":1}}'), 'a.__proto__ is a key that is not allowed'],
    ['a value that holds itself', { cycle }, 'nested too deep, or holds itself'],
  ];
  it.each(cases)('rejects %s, and reports its path', (_name, bad, message) => {
    expect(() => codec.encode(bad)).toThrow(message);
    expect(() => codec.encode(bad)).toThrow(NotEncodableError);
  });

  it('encoding and decoding both enforce `maxValues`', () => {
    const small = messagePackCodec({ maxValues: 10 });
    expect(small.decode(small.encode({ a: [1, 2, 3, 4, 5, 6, 7] }))).toEqual({ a: [1, 2, 3, 4, 5, 6, 7] });
    expect(() => small.encode({ a: [1, 2, 3, 4, 5, 6, 7, 8] })).toThrow('holds more than 10 values');
    expect(() => small.decode(codec.encode({ a: [1, 2, 3, 4, 5, 6, 7, 8] }))).toThrow('more than 10 values');
  });

  it('encoding and decoding enforce the same `maxDepth`', () => {
    const nest = (depth: number): unknown => (depth === 1 ? 7 : [nest(depth - 1)]);
    const deep = messagePackCodec({ maxDepth: 65 });
    expect(codec.decode(codec.encode(nest(64)))).toEqual(nest(64));
    expect(() => codec.encode(nest(65))).toThrow('too deep');
    expect(() => codec.decode(deep.encode(nest(65)))).toThrow('nested deeper than 64');
  });

  it('messagePackCodec rejects invalid options', () => {
    expect(() => messagePackCodec({ maxDepth: 0 })).toThrow('maxDepth is 0');
    expect(() => messagePackCodec({ maxValues: 0.5 })).toThrow('maxValues is 0.5');
  });
});

it('an encoding error names the invalid field, not a valid field before it', () => {
  const value = { a: null, b: Uint8Array.of(1), c: [1, 2], d: undefined, e: NaN };
  expect(() => codec.encode(value)).toThrow(/^e is NaN/);
});

it.each([
  [0xed, 0x20, 0x80],
  [0xed, 0xa0, 0x20],
])('decoding rejects a string with the corrupt surrogate %i %i %i', (...bytes) => {
  expect(() => codec.decode(Uint8Array.of(0xa3, ...bytes))).toThrow(MalformedError);
});
