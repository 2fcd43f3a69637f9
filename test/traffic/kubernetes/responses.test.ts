import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { readLines, readWhole } from '../../../src/traffic/kubernetes/responses.ts';

const call = { verb: 'list', namespace: 'shop', resource: { group: 'g', version: 'v1', plural: 'things' } } as const;
const bodyOf = (...chunks: string[]) => Readable.from(chunks.map((chunk) => Buffer.from(chunk)));

it('the response size limit applies to the sum of all chunks', async () => {
  expect(await readWhole(call, bodyOf('a', 'b', 'c'), 3)).toBe('abc');
  await expect(readWhole(call, bodyOf('a', 'b', 'cd'), 3)).rejects.toMatchObject({
    code: 'too-large',
    outcome: 'unknown',
  });
});

it('a watch stream may contain empty lines and lack a final newline', async () => {
  expect(await Readable.from(readLines(call, bodyOf('a\n\nb', 'c', 'd\ne'), 3)).toArray()).toEqual(['a', 'bcd', 'e']);
});
