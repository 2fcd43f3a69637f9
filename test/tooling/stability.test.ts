import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';

const rows = [...readFileSync('docs/guide/stability.md', 'utf8').matchAll(/^\| `(.+)` +\| (.*?) *\|$/gm)];

it('the stability table lists each import path in `exports` once, in alphabetical order', () => {
  expect(rows.map(([, path]) => path)).toEqual(entries.map(({ name }) => name).sort());
});

it('the stability table labels each import path as stable or beta', () => {
  expect(rows.filter(([, , label]) => label !== 'stable' && label !== 'beta')).toEqual([]);
});
