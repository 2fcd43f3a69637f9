import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MalformedError } from '../../../../src/core/errors.ts';
import { codec, values, written } from './messages-fixtures.ts';
import { stock } from './shop.ts';

it.each([
  ['messageCodec', codec],
  ['the codec of a .proto file', stock.codec!.of('', 'echoAll')!.input],
])('%s throws only MalformedError for truncated and random bytes', async (_, reader) => {
  const cut = fc.tuple(values.map(written), fc.nat()).map(([bytes, at]) => bytes.subarray(0, at % (bytes.length + 1)));
  const errors = (await fc.sample(fc.oneof(cut, fc.uint8Array()), { numRuns: 400 })).flatMap((bytes) => {
    try {
      return (reader.decode(bytes), []);
    } catch (error) {
      return [(error as Error).cause ?? error];
    }
  });
  expect(errors.length).toBeGreaterThan(100);
  expect(errors.filter((error) => !(error instanceof MalformedError))).toEqual([]);
});
