import { expect, it } from 'vitest';
import { DEFAULT_LIMIT, Work } from '../../../../src/base/quorum/analysis/sets.js';

const tooMany = expect.objectContaining({ code: 'quorums-too-many' }) as Error;

it('gives up when quorums take too long to find, though there may be few', () => {
  const work = new Work(10);
  for (let i = 0; i < DEFAULT_LIMIT; i++) work.add(20_000);
  expect(() => work.add(1)).toThrow(tooMany);
});

it('may take longer where more quorums are asked for', () => {
  const work = new Work(2 * DEFAULT_LIMIT);
  for (let i = 0; i < 2 * DEFAULT_LIMIT; i++) work.add(20_000);
  expect(() => work.add(1)).toThrow(tooMany);
});
