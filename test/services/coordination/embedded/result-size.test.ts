import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { messagePackCodec } from '../../../../src/core/codec/messagepack.ts';
import { minBytesOf } from '../../../../src/services/coordination/embedded/result-size.ts';

test("`minBytesOf` never exceeds a result's MessagePack-encoded size", async () => {
  const codec = messagePackCodec();
  const rows = fc.array(fc.tuple(fc.string(), fc.nat(), fc.constantFrom(null, true)));
  const results = fc.record({ rows, absent: fc.constant(undefined) });
  await fc.assert(fc.property(results, (result) => minBytesOf(result, Infinity) <= codec.encode(result).length));
});

test('`minBytesOf` stops counting once it exceeds the limit', () => {
  expect(minBytesOf({ rows: ['abc', 'def', 'ghi'] }, 3)).toBe(6);
});
