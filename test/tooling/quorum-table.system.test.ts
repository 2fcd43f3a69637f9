import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { withTable } from '../../scripts/guides/quorum-table.ts';

it('the table in the quorum guide matches the output of `npm run docs:quorum`', async () => {
  const guide = readFileSync('docs/guide/quorum.md', 'utf8');
  expect(await withTable(guide)).toBe(guide);
});
