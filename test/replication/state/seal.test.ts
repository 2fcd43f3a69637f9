import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../../src/core/codec/bytes.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { seal } from '../../../src/replication/state/seal.ts';
import { readValue, writeValue } from '../../../src/replication/state/values.ts';
import { budget } from '../../support/budget.ts';

class Money {
  readonly amount = 1;
}

describe('seal', () => {
  it('returns a value that survives a MessagePack round trip', () => {
    const codec = messagePackCodec();
    const value = {
      text: 'a \ud83d\ude00 b',
      half: '\ud83d'.repeat(60),
      zero: -0,
      gone: undefined,
      list: [null, true, 1.5, { deep: [Uint8Array.of(1, 2)] }],
    };
    expect(seal(value)).toStrictEqual(codec.decode(codec.encode(seal(value))));
    expect(Object.is(seal(value).zero, 0)).toBe(true);
  });

  it('returns a deeply frozen copy, leaving its input mutable', () => {
    const given = { list: [{ a: 1 }] };
    const sealed = seal(given);
    expect(() => (sealed.list[0]!.a = 2)).toThrow(TypeError);
    given.list[0]!.a = 3;
    expect(sealed).toEqual({ list: [{ a: 1 }] });
  });

  it('copies byte arrays out of their backing buffer', () => {
    const message = new Uint8Array(1000);
    const sealed = seal({ bytes: message.subarray(0, 3) });
    message.fill(9);
    expect(sealed.bytes).toEqual(new Uint8Array(3));
    expect(sealed.bytes.buffer.byteLength).toBe(3);
  });

  it.each<[string, unknown, string]>([
    [
      'an instance of a class without a name',
      {
        at: new (class {
          x = 1;
        })(),
      },
      'at is a special object',
    ],
    ['a Date', { at: new Date(0) }, 'at is a Date'],
    ['a Map', [new Map()], '[0] is a Map'],
    ['an instance of a class', { a: { money: new Money() } }, 'a.money is a Money'],
    ['an iterator', new Map().keys(), 'make an array of it: [...it]'],
    ['NaN', { n: NaN }, 'n is NaN; numbers must be finite'],
    ['undefined', undefined, 'store null, or delete the key'],
    ['a hole', [1, , 2], '[1] is undefined'],
    ['a function', { call: () => 1 }, 'call is a function'],
    ['a bigint', 1n, 'is a bigint'],
    ['the key __proto__', JSON.parse('{"__proto__":1}'), '__proto__ is a key that is not allowed'],
  ])('rejects %s with a specific error message', (_, value, message) => {
    expect(() => seal(value)).toThrow(
      expect.objectContaining({ code: 'not-encodable', message: expect.stringContaining(message) }),
    );
  });

  it('rejects a circular structure', () => {
    const value: { self?: unknown } = {};
    value.self = value;
    expect(() => seal(value)).toThrow(expect.objectContaining({ code: 'not-encodable' }));
  });
});

it('a sealed value with arbitrary strings and keys survives serialization unchanged', async () => {
  const unit = fc.constantFrom('a', '1', '\0', '\u00e9', '\ufeff', '\ud83d', '\ude00');
  const text = fc.oneof(fc.string({ unit }), fc.string({ unit, minLength: 48, maxLength: 53 }));
  const numbers = fc.double({ noNaN: true, noDefaultInfinity: true });
  const values = fc.anything({
    key: text,
    values: [text, numbers, fc.maxSafeInteger(), fc.boolean(), fc.constant(null)],
  });
  const property = fc.property(values, (value) => {
    const writer = new ByteWriter();
    writeValue(writer, seal(value));
    expect(JSON.stringify(seal(readValue(new ByteReader(writer.written()))))).toBe(JSON.stringify(seal(value)));
  });
  await fc.assert(property, { numRuns: budget(130, 2000) });
});
