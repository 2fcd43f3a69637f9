import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../../src/entries/codec.ts';
import { InvalidOptionError, MalformedError } from '../../../src/entries/core.ts';

type Part = readonly ['byte' | 'number', number] | readonly ['ascii', string] | readonly ['block', Uint8Array];

const part: fc.Arbitrary<Part> = fc.oneof(
  fc.tuple(fc.constant('byte' as const), fc.nat({ max: 255 })),
  fc.tuple(fc.constant('number' as const), fc.double()),
  fc.tuple(fc.constant('ascii' as const), fc.stringMatching(/^[ -~]{0,255}$/)),
  fc.tuple(fc.constant('block' as const), fc.uint8Array({ maxLength: 6000 })),
);

function write(writer: ByteWriter, parts: readonly Part[]): void {
  for (const [kind, value] of parts) {
    if (kind === 'ascii') writer.ascii(value);
    else if (kind === 'block') writer.block(value);
    else writer[kind](value);
  }
}

describe('ByteWriter and ByteReader', () => {
  it("values round-trip when the writer's buffer is reused", async () => {
    const writer = new ByteWriter();
    await fc.assert(
      fc.property(fc.array(part), (parts) => {
        writer.begin();
        write(writer, parts);
        expect(writer.length).toBe(writer.written().length);
        const reader = new ByteReader(writer.written());
        for (const [kind, value] of parts) expect(reader[kind]()).toEqual(value);
        reader.end();
      }),
    );
  });

  it.each([
    ['byte', 1, 1],
    ['number', 2, 8],
    ['ascii', 'id', 3],
    ['block', Uint8Array.of(1, 2), 6],
  ] as const)('the reader rejects input that ends in the middle of a %s', (kind, value, length) => {
    const writer = new ByteWriter();
    write(writer, [[kind, value] as Part]);
    expect(writer.length).toBe(length);
    for (let end = 0; end < length; end++) {
      expect(() => new ByteReader(writer.written().subarray(0, end))[kind]()).toThrow(MalformedError);
    }
  });

  it('`end` throws if unread bytes remain', () => {
    const reader = new ByteReader(Uint8Array.of(1, 2, 3));
    reader.byte();
    expect(reader.left).toBe(2);
    expect(() => reader.end()).toThrow('2 bytes too many');
  });

  it.each(['id', 'ix', 'i', 'idx', ''])(
    '`ascii` reads the correct string even when the caller predicts %j',
    (likely) => {
      expect(new ByteReader(Uint8Array.of(2, 0x69, 0x64)).ascii(likely)).toBe('id');
    },
  );

  it('the writer rejects values that cannot be encoded, and stays usable', () => {
    const writer = new ByteWriter();
    for (const text of ['x'.repeat(256), 'größe €']) expect(() => writer.ascii(text)).toThrow('at most 255 ASCII');
    expect(() => writer.block('text' as never)).toThrow('bytes is "text"; it must be a Uint8Array');
    writer.ascii('x'.repeat(255));
    expect(new ByteReader(writer.written()).ascii()).toBe('x'.repeat(255));
  });

  it('`block` returns a plain Uint8Array even when reading from a Buffer', () => {
    const writer = new ByteWriter();
    writer.block(Uint8Array.of(1, 2));
    const block = new ByteReader(Buffer.from(writer.written())).block();
    expect(Object.getPrototypeOf(block)).toBe(Uint8Array.prototype);
  });

  it('`begin` shrinks the buffer after a huge message', () => {
    const writer = new ByteWriter();
    writer.block(new Uint8Array(5 << 20));
    const huge = writer.written().buffer.byteLength;
    writer.begin();
    expect([huge > 5 << 20, writer.written().buffer.byteLength]).toEqual([true, 4096]);
  });
});

describe('the `count` and `piece` encodings', () => {
  it('values round-trip even when the buffer has to grow', () => {
    const counts = [0, 127, 128, 2 ** 31, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER];
    const pieces = [0, 1, 128, 70_000].map((length) => Buffer.alloc(length, length));
    const writer = new ByteWriter();
    writer.begin();
    for (let i = 0; i < 1000; i++) for (const count of counts) writer.count(count);
    for (const piece of pieces) writer.piece(piece);
    const reader = new ByteReader(writer.written());
    const read = Array.from({ length: 1000 }, () => counts.map(() => reader.count()).join());
    expect(new Set(read)).toEqual(new Set([counts.join()]));
    expect(pieces.map((piece) => piece.equals(reader.piece()))).toEqual(pieces.map(() => true));
  });

  it.each([
    ['count', []],
    ['count', [0x80]],
    ['count', [...Array<number>(8).fill(0xff), 1]],
    ['piece', [2, 1]],
    ['text', [0, 0, 0, 1, 0xff]],
  ] as const)('a truncated or invalid `%s` is rejected: %j', (part, bytes) => {
    expect(() => new ByteReader(Uint8Array.from(bytes))[part]()).toThrow(MalformedError);
  });
});

it('`truncate` to a greater length does not restore dropped bytes', () => {
  const writer = new ByteWriter();
  for (const byte of [1, 2, 3]) writer.byte(byte);
  writer.truncate(1);
  writer.truncate(3);
  expect([...writer.written()]).toEqual([1]);
});

it.each([-1, -200, 2 ** 53, Infinity])('ByteWriter.count refuses %d, and writes nothing', (value) => {
  const writer = new ByteWriter();
  expect(() => writer.count(value)).toThrow(InvalidOptionError);
  expect(writer.length).toBe(0);
});
