import { describe, expect, it } from 'vitest';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { decodeBlocks } from '../../../src/host/driver/blocks.ts';
import { chunksOf } from '../../../src/host/driver/checkpoint.ts';
import { recordChunks } from '../../../src/host/driver/record-checkpoints.ts';
import { replayGroup } from '../../../src/host/driver/replay-group.ts';

describe('checkpoint chunks', () => {
  it('round-trips records that span several chunks', async () => {
    const records = [0, 70_000, 1, 40_000, 40_000, 0, 3].map((length, i) => new Uint8Array(length).fill(i));
    expect(await Array.fromAsync(recordChunks(records))).toHaveLength(3);
    const read = await Array.fromAsync(decodeBlocks(recordChunks(records), 'the checkpoint'));
    expect(read.map((record) => record.join())).toEqual(records.map((record) => record.join()));
  });

  it.each([
    ['replaced', { sequence: 2, offset: 1, size: 2, data: Uint8Array.of(9) }],
    ['gone', null],
  ])('rejects instead of mixing bytes if the checkpoint is %s during a read', async (_, second) => {
    const first = { sequence: 1, offset: 0, size: 2, data: Uint8Array.of(1) };
    const read = Array.fromAsync(chunksOf(async (offset) => (offset === 0 ? first : second)));
    await expect(read).rejects.toMatchObject({ code: 'checkpoint-replaced' });
  });
});

it('replayGroup skips other groups even if the journal replays all of them', async () => {
  const journal = new MemoryJournal();
  await journal.checkpoint('other', recordChunks([]), { keepFrom: Infinity, carry: [] });
  await journal.append(['own', 'other'].map((group) => ({ group, index: 0, data: Uint8Array.of(1) })));
  const replay = journal.replay.bind(journal);
  journal.replay = () => replay();
  const seen: string[] = [];
  await replayGroup(
    journal,
    'own',
    ({ group }) => seen.push(group),
    async () => void seen.push('checkpoint'),
  );
  expect(seen).toEqual(['own']);
});
