import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { RecordCheckpoints, recordChunks } from '../../../src/host/driver/record-checkpoints.ts';
import { replayGroup } from '../../../src/host/driver/replay-group.ts';

/** Appends records of the given sizes one by one, and returns the checkpoint count after each. */
async function checkpointsAfter(sizes: readonly number[], stateBytes: number): Promise<number[]> {
  const journal = new MemoryJournal();
  const written = vi.spyOn(journal, 'checkpoint');
  const chunks = () => recordChunks([new Uint8Array(stateBytes)]);
  const checkpoints = new RecordCheckpoints({ journal, group: 'g', everyBytes: 1000, chunks });
  const counts: number[] = [];
  for (const size of sizes) {
    checkpoints.appended([{ group: 'g', index: 0, data: new Uint8Array(size) }]);
    await Promise.all(written.mock.results.map(({ value }) => value as Promise<void>));
    counts.push(written.mock.calls.length);
  }
  return counts;
}

describe('RecordCheckpoints', () => {
  it('writes a checkpoint after each `everyBytes` of appended records', async () => {
    expect(await checkpointsAfter([999, 1, 999, 1], 0)).toEqual([0, 1, 1, 2]);
  });

  it('writes a checkpoint early when the journal requests it', () => {
    const journal = Object.assign(new MemoryJournal(), { wantedCheckpoint: () => ({ keepFrom: 1 }) });
    const written = vi.spyOn(journal, 'checkpoint');
    new RecordCheckpoints({ journal, group: 'g', everyBytes: 1000, chunks: () => recordChunks([]) }).appended([]);
    expect(written).toHaveBeenCalledOnce();
  });

  it('waits until the appended bytes reach the size of the previous checkpoint', async () => {
    expect(await checkpointsAfter([1000, 5000, 4999, 1000], 10_000)).toEqual([1, 1, 1, 2]);
  });
});

it('`RecordCheckpoints` writes one checkpoint at a time, and continues after reporting a failure', async () => {
  const journal = new MemoryJournal();
  const written = vi.spyOn(journal, 'checkpoint').mockRejectedValue(new Error('no room'));
  const report = vi.fn();
  const checkpoints = new RecordCheckpoints({
    journal,
    group: 'g',
    everyBytes: 10,
    chunks: () => recordChunks([]),
    report,
  });
  const record = { group: 'g', index: 0, data: new Uint8Array(4) };
  for (const count of [1, 2, 3]) {
    checkpoints.appended([record, record, record]);
    checkpoints.appended([record, record, record]);
    await Promise.allSettled(written.mock.results.map(({ value }) => value as Promise<void>));
    expect([written.mock.calls.length, report.mock.calls.length]).toEqual([count, count]);
  }
});

it("`RecordCheckpoints` bases its interval on the last checkpoint's size, not the cumulative size", async () => {
  expect(await checkpointsAfter([1000, 3000, 3000, 3000], 2000)).toEqual([1, 2, 3, 4]);
});

it.each(['closed', 'overloaded', 'checkpoint-replaced'])(
  'does not report a checkpoint that fails with %s',
  async (code) => {
    const journal = new MemoryJournal();
    const written = vi.spyOn(journal, 'checkpoint').mockRejectedValue(new QuorateError(code, code));
    const report = vi.fn();
    const options = { journal, group: 'g', everyBytes: 1, chunks: () => recordChunks([]), report };
    new RecordCheckpoints(options).appended([{ group: 'g', index: 0, data: new Uint8Array(4) }]);
    await expect(written.mock.results[0]!.value).rejects.toThrow(code);
    expect(report).not.toHaveBeenCalled();
  },
);

it('`RecordCheckpoints` counts the records from before a restart', async () => {
  const journal = new MemoryJournal();
  const written = vi.spyOn(journal, 'checkpoint');
  const records = [{ group: 'g', index: 0, data: new Uint8Array(400) }];
  for (const expected of [0, 0, 1, 1, 1, 2]) {
    await replayGroup(journal, 'g', () => {});
    await journal.append(records);
    new RecordCheckpoints({ journal, group: 'g', everyBytes: 1000, chunks: () => recordChunks([]) }).appended(records);
    expect(written).toHaveBeenCalledTimes(expected);
  }
});
