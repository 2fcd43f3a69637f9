import { readdir } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { nodeFileLayer } from '../../../src/io/storage/file/node-file-layer.js';
import { faultyLayer, systemError } from './faulty-layer.js';
import { entry, replayed, source } from './records.js';
import { openForTest, temporaryDirectory } from './temporary-journal.js';

it.each(['open', 'write', 'sync'])('a journal stays usable if a checkpoint finds no space to %s', async (step) => {
  const faults: Record<string, () => Promise<void>> = {};
  const directory = await temporaryDirectory();
  const journal = await openForTest(directory, { fileLayer: faultyLayer(nodeFileLayer, faults) });
  await journal.append([entry('g', 1)]);
  const files = await readdir(directory);
  faults[step] = () => Promise.reject(systemError('ENOSPC'));
  const checkpoint = journal.checkpoint('g', source('x'.repeat(300_000)), { keepFrom: Infinity, carry: [] });
  await expect(checkpoint).rejects.toMatchObject({ code: 'journal-full', outcome: 'failed' });
  delete faults[step];
  await journal.append([entry('g', 2)]);
  expect(await replayed(journal)).toEqual(['g1:g1', 'g2:g2']);
  expect(await readdir(directory)).toEqual(files);
});
