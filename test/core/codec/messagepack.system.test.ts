import { encode as libraryEncode } from '@msgpack/msgpack';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { budget } from '../../support/budget.ts';
import { codec } from './messagepack-fixtures.ts';

describe('messagePackCodec', () => {
  it('matches the reference library on both sides of every format boundary', () => {
    const edges = [5, 7, 8, 15, 16, 31, 32, 53].flatMap((bits) => [-2, -1, 0, 1].map((by) => 2 ** bits + by));
    const lengths = [0, 10, 11, 15, 16, 23, 24, 31, 32, 85, 86, 255, 256, 21_845, 21_846, 65_535, 65_536];
    const all = [
      ...edges.flatMap((edge) => [edge, -edge]),
      ...lengths.flatMap((length) => [
        'a'.repeat(length),
        '語'.repeat(length),
        new Uint8Array(length).fill(7),
        Array.from({ length }, (_, i) => i),
      ]),
      Object.fromEntries(Array.from({ length: 65_536 }, (_, i) => [i, i])),
      ...budget([0, 15, 16, 17], lengths).flatMap((length) => [
        Object.fromEntries(Array.from({ length }, (_, i) => [`k${i}`, i === 3 ? undefined : i])),
        Object.fromEntries(Array.from({ length }, (_, i) => [`k${i}`, i])),
      ]),
    ];
    const differs = (sent: unknown): boolean =>
      Buffer.compare(messagePackCodec().encode([sent, 1]), libraryEncode([sent, 1], { ignoreUndefined: true })) !== 0;
    expect(all.findIndex(differs)).toBe(-1);
  });

  it('encodes like the reference library when the buffer grows at any point in a message', () => {
    const fields = Object.fromEntries(Array.from({ length: 16 }, (_, i) => [`k${i}`, '語'.repeat(11)]));
    for (let before = 1300; before < 2060; before++) {
      const sent = [new Uint8Array(before), { ...fields, x: 0.1, y: 0.1, z: 0.1 }, 2 ** 40];
      expect(Buffer.compare(messagePackCodec().encode(sent), libraryEncode(sent))).toBe(0);
    }
  });

  it('round-trips an object with enough keys to overflow the key cache', () => {
    const object = Object.fromEntries(Array.from({ length: 9000 }, (_, i) => [`key${1000 + i}`, i]));
    expect(codec.decode(codec.encode(object))).toEqual(object);
  });
});
