import { expect, it } from 'vitest';
import { ByteReader, ByteWriter } from '../../../src/core/codec/bytes.ts';

it.each([
  ['byte', 201],
  ['number', Math.PI],
  ['count', Number.MAX_SAFE_INTEGER],
  ['ascii', 'node-17'],
  ['text', '€€€€€€€'],
  ['block', Uint8Array.of(1, 2, 3)],
  ['piece', Uint8Array.from({ length: 19 }, (_, i) => i + 1)],
] as const)('ByteWriter.%s writes its whole value, however little buffer space is left', (kind, value) => {
  for (let room = 0; room <= 26; room++) {
    const writer = new ByteWriter();
    writer.block(new Uint8Array(writer.written().buffer.byteLength - 4 - room));
    writer[kind](value as never);
    const reader = new ByteReader(writer.written());
    reader.skipBlock();
    expect([reader[kind](), reader.left], `room for ${room} bytes`).toEqual([value, 0]);
  }
});
