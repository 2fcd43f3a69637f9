import { expect, it } from 'vitest';
import { tryParseJson } from '../../src/core/json.ts';

it('`tryParseJson` returns undefined only for invalid JSON', () => {
  expect(['{"a":1}', 'null', '0', '{', ''].map(tryParseJson)).toEqual([{ a: 1 }, null, 0, undefined, undefined]);
});
