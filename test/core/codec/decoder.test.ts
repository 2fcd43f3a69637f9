import { encode } from '@msgpack/msgpack';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';

const codec = messagePackCodec();

function expectRejected(hex: string, reason: string): void {
  const bytes = Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));
  expect(() => codec.decode(bytes), hex).toThrow(reason);
}

/** Generates valid headers, including the longer forms that an encoder would not choose. */
const anyForm = fc.oneof(
  fc.nat(0xff).map((n) => [0xcc, n]),
  fc.constantFrom([0xd9, 0], [0xda, 0, 0], [0xdb, 0, 0, 0, 0], [0xc5, 0, 0], [0xc6, 0, 0, 0, 0]),
  fc.constantFrom([0xdc, 0, 0], [0xdd, 0, 0, 0, 0], [0xde, 0, 0], [0xdf, 0, 0, 0, 0]),
  fc.constantFrom([0xca, 0x3f, 0x80, 0, 0], [0xcf, 0, 0, 0, 0, 0, 0, 0, 1], [0xd3, ...new Array<number>(8).fill(0xff)]),
);

describe('decoding untrusted bytes', () => {
  it('rejects a declared length that exceeds the remaining input', () => {
    expectRejected('', 'the bytes end too early');
    expectRejected('dd ff ff ff ff', 'more is promised');
    expectRejected('df ff ff ff ff', 'more is promised');
    expectRejected('c6 ff ff ff ff', 'more is promised');
    expectRejected('db ff ff ff ff 61', 'more is promised');
    expectRejected('da 00', 'more is promised');
    // The inner array would consume bytes that the outer array needs.
    expectRejected('92 93 01 02 03', 'more is promised');
    expectRejected('81 a1 61', 'the bytes end too early');
  });

  it('rejects tiny inputs that declare huge sizes, without a large allocation', () => {
    const bombs = [
      'dd00ffffff'.repeat(10),
      'df00ffffff'.repeat(10),
      'dc ffff '.repeat(16) + 'c0',
      `${'91'.repeat(63)}dd00ffffff`,
    ];
    const before = process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers;
    for (let i = 0; i < 100; i++) for (const bomb of bombs) expectRejected(bomb, 'more is promised');
    const grown = process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers - before;
    expect(grown).toBeLessThan(64 << 20);
  });

  it('rejects unsupported types, unsafe numbers, non-string keys and trailing bytes', () => {
    expectRejected('c1', 'type byte c1 is not used');
    for (const ext of ['d400', 'd50000', 'd8', 'c70100', 'c800', 'c9']) expectRejected(`${ext}00`, 'extension types');
    expectRejected('cf 00 20 00 00 00 00 00 00', 'beyond the safe range');
    expectRejected('d3 ff e0 00 00 00 00 00 00', 'beyond the safe range');
    expectRejected('cb 7f f0 00 00 00 00 00 00', 'not finite');
    expectRejected('cb ff f8 00 00 00 00 00 00', 'not finite');
    expectRejected('ca 7f 80 00 00', 'not finite');
    expectRejected('81 01 02', 'a map key is not a string');
    expectRejected('81 c0 02', 'a map key is not a string');
    expectRejected('82 a1 61 01 90 02', 'a map key is not a string');
    expectRejected('c0 c0', 'bytes follow the value');
  });

  it('refuses the key __proto__', () => {
    expectRejected(`81 a9 ${Buffer.from('__proto__').toString('hex')} 80`, '__proto__');
  });

  it('rejects invalid UTF-8 in values and in keys', () => {
    const wrong = {
      'cut within a character': 'a1 e2',
      'cut within a character, and a value behind it': '92 a1 e2 a2 61 62',
      'a wrong byte within a character': 'a2 c3 28',
      'a byte that begins no character': 'a1 80',
      'a longer form of a character': 'aa c1 9f 5f 70 72 6f 74 6f 5f 5f',
      'beyond Unicode': 'a4 f4 90 80 80',
      'a long text': `d9 c8 ${'61'.repeat(199)} c3`,
      'a surrogate in a long text': `d9 c8 ${'61'.repeat(197)} ed a0 80`,
    };
    for (const [what, hex] of Object.entries(wrong)) {
      expect(() => expectRejected(hex, 'not UTF-8'), what).not.toThrow();
      if (!hex.startsWith('92')) expectRejected(`81 ${hex} c0`, 'not UTF-8');
    }
  });

  it('accepts the limits of the safe integer range, and large floats', () => {
    for (const number of [Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, Number.MAX_VALUE, 2 ** 60]) {
      expect(codec.decode(encode(number))).toBe(number);
    }
  });

  it('accepts valid headers that are longer than necessary', async () => {
    await fc.assert(
      fc.property(fc.array(anyForm, { maxLength: 15 }), (parts) => {
        const bytes = Uint8Array.from([0xdd, 0, 0, 0, parts.length, ...parts.flat()]);
        expect(codec.decode(bytes)).toHaveLength(parts.length);
      }),
    );
  });

  it('rejects input that contains more than 2^20 values', () => {
    const maps = new Uint8Array(1 << 21).fill(0x80);
    maps.set([0xdd, 0, 0x1f, 0xff, 0xfb]);
    expect(() => codec.decode(maps)).toThrow('more than 1048576 values');
  });
});
