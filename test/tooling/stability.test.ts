import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';
import { describeStability, knownLimits } from '../../scripts/stability.js';

const rows = [...readFileSync('docs/guide/stability.md', 'utf8').matchAll(/^\| `(.+)` +\| (.*?) *\|$/gm)];

it('the stability table lists each import path in `exports` once, in alphabetical order', () => {
  expect(rows.map(([, path]) => path)).toEqual(entries.map(({ name }) => name).sort());
});

it('the stability table labels each import path as stable or beta', () => {
  expect(rows.filter(([, , label]) => label !== 'stable' && label !== 'beta')).toEqual([]);
});

it('each known limit names import paths that exist', () => {
  const section = readFileSync('docs/guide/stability.md', 'utf8').split('## Known limits')[1]!;
  expect(knownLimits).toHaveLength(section.match(/^- /gm)!.length);
  expect(entries.map(({ name }) => name)).toEqual(expect.arrayContaining(knownLimits.flatMap(({ paths }) => paths)));
});

it('an API page shows the stability label and the known limits of its own import path only', () => {
  for (const [, path, label] of rows) expect(describeStability(path!).toLowerCase()).toContain(`**${label}.**`);
  expect(describeStability('quorate/quorum')).toContain('sloppyQuorum');
  expect(describeStability('quorate/quorum/analysis')).not.toContain('sloppyQuorum');
});
