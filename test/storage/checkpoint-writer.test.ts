import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CheckpointDataWriter } from '../../src/storage/file/checkpoint-file.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { faultyLayer, systemError } from './faulty-layer.ts';
import { entry, replayed, source } from './records.ts';
import { openForTest, temporaryDirectory } from './temporary-journal.ts';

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

it.each(['open', 'write', 'sync'])('a journal fails if a checkpoint gets an I/O error from %s', async (step) => {
  const faults: Record<string, () => Promise<void>> = {};
  const journal = await openForTest(await temporaryDirectory(), { fileLayer: faultyLayer(nodeFileLayer, faults) });
  faults[step] = () => Promise.reject(systemError('EIO'));
  const checkpoint = journal.checkpoint('g', source('x'.repeat(300_000)), { keepFrom: 1, carry: [] });
  await expect(checkpoint).rejects.toMatchObject({ code: 'journal-failed' });
  delete faults[step];
  await expect(journal.append([entry('g', 1)])).rejects.toMatchObject({ code: 'journal-failed' });
});

it('a checkpoint reads no further chunks once the journal has failed', async () => {
  const faults: Record<string, () => Promise<void>> = {};
  const journal = await openForTest(await temporaryDirectory(), { fileLayer: faultyLayer(nodeFileLayer, faults) });
  let chunksRead = 0;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    faults['write'] = () => Promise.reject(systemError('EIO'));
    await Promise.allSettled([journal.append([entry('other', 1)])]);
    delete faults['write'];
    while (++chunksRead < 5) yield Uint8Array.of(1);
  }
  const checkpoint = journal.checkpoint('g', chunks(), { keepFrom: 1, carry: [] });
  await expect(checkpoint).rejects.toMatchObject({ code: 'journal-failed' });
  expect(chunksRead).toBe(1);
});

it('`claimFinalCheckpoint` returns true only once after the journal has started a new segment', async () => {
  const journal = await openForTest(await temporaryDirectory(), { segmentBytes: 65_536 });
  expect(journal.claimFinalCheckpoint()).toBe(false);
  for (let round = 0; round < 2; round++) {
    for (const bytes of [65_536, 65_536, 1])
      await journal.append([{ group: 'g', index: 0, data: new Uint8Array(bytes) }]);
    expect([journal.claimFinalCheckpoint(), journal.claimFinalCheckpoint()]).toEqual([true, false]);
  }
});

it('a large checkpoint is synced incrementally while it is being written', async () => {
  const faults: Record<string, () => Promise<void>> = {};
  const journal = await openForTest(await temporaryDirectory(), { fileLayer: faultyLayer(nodeFileLayer, faults) });
  let syncs = 0;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    faults['sync'] = async () => void syncs++;
    yield new Uint8Array(5 * 2 ** 20);
    delete faults['sync'];
  }
  await journal.checkpoint('g', chunks(), { keepFrom: 1, carry: [] });
  expect(syncs).toBe(2);
});

it.each([3, 5])(
  'a checkpoint of %i MiB fails if its first sync fails, even though later syncs succeed',
  async (mebibytes) => {
    const faults: Record<string, () => Promise<void>> = {};
    const journal = await openForTest(await temporaryDirectory(), { fileLayer: faultyLayer(nodeFileLayer, faults) });
    faults['sync'] = () => (delete faults['sync'], Promise.reject(systemError('EIO')));
    const checkpoint = journal.checkpoint('g', source('x'.repeat(mebibytes * 2 ** 20)), { keepFrom: 1, carry: [] });
    await expect(checkpoint).rejects.toMatchObject({ code: 'journal-failed' });
  },
);

it("writes a checkpoint's footer only after an incremental sync has finished, so that the final sync is not skipped", async () => {
  const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'checkpoint'), 'create');
  onTestFinished(() => file.close());
  const synced = Promise.withResolvers<void>();
  vi.spyOn(file, 'sync').mockReturnValue(synced.promise);
  const writer = new CheckpointDataWriter(file);
  await writer.write(new Uint8Array(2 * 2 ** 20));
  const write = vi.spyOn(file, 'write');
  const finished = writer.finish({ group: 'g', sequence: 1, boundary: 0, first: 1, last: 0, next: null, carry: [] }, 1);
  await file.size();
  expect(write).not.toHaveBeenCalled();
  synced.resolve();
  await finished;
  expect(write).toHaveBeenCalledOnce();
});
