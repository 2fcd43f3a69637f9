import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { Batch } from '../../src/storage/file/batch.ts';
import { openFileJournal } from '../../src/storage/file/open.ts';

const entry = (index: number) => [{ group: 'g', index, data: Uint8Array.of(index) }];

it('a file journal fails instead of acknowledging a batch if its durable position does not advance', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'quorate-'));
  const options = { directory: directory.path, cluster: 'test', node: 'a' };
  const journal = await openFileJournal(options);
  await journal.append(entry(1));
  using _ = vi.spyOn(Batch.prototype, 'publish').mockImplementationOnce(() => {});
  const failure = { code: 'journal-failed', cause: { code: 'invariant-broken' } };
  await expect(journal.append(entry(2))).rejects.toMatchObject({ ...failure, outcome: 'unknown' });
  await expect(journal.append(entry(3))).rejects.toMatchObject({ ...failure, outcome: 'failed' });
  await journal.close();
  await using reopened = await openFileJournal(options);
  expect(await reopened.read('g', 1, 1)).toHaveLength(1);
});
