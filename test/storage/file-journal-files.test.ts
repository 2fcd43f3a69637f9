import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openFileJournal, type FileJournal } from '../../src/entries/storage/file.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { CountingClock } from '../host/driver/counting-clock.ts';
import { faultyLayer, trackingLayer, systemError } from './faulty-layer.ts';
import { entry, gatedSource, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory } from './temporary-journal.ts';

const OPTIONS = { keepFrom: Infinity, carry: [] };

/** Opens a journal with one record. `held` lists its open files. */
async function start(): Promise<{ journal: FileJournal; directory: string; held: string[] }> {
  const directory = await temporaryDirectory();
  const held: string[] = [];
  const journal = await openForTest(directory, { fileLayer: trackingLayer(held) });
  await journal.append([entry('g', 1)]);
  return { journal, directory, held };
}

/** Counts turns of the event loop. */
class TurnCounter {
  count = 0;
  #next = setImmediate(() => this.#turn());

  #turn(): void {
    this.count++;
    this.#next = setImmediate(() => this.#turn());
  }

  stop(): void {
    clearImmediate(this.#next);
  }
}

const checkpointsIn = async (directory: string): Promise<string[]> =>
  (await readdir(directory)).filter((name) => name.startsWith('checkpoint-'));

describe('a file journal', () => {
  it('keeps only the latest segment and checkpoint open, and no files after close()', async () => {
    const { journal, held } = await start();
    for (let i = 0; i < 3; i++) await journal.checkpoint('g', source('state'), OPTIONS);
    await journal.readCheckpoint('g', 0, 10);
    await replayed(journal);
    expect(held).toHaveLength(2);
    await journal.close();
    expect(held).toEqual([]);
  });

  it("keeps only a group's latest checkpoint file", async () => {
    const { journal, directory } = await start();
    for (let i = 0; i < 3; i++) await journal.checkpoint('g', source('state'), OPTIONS);
    expect(await checkpointsIn(directory)).toEqual(['checkpoint-0000000003-g']);
  });

  it('yields to the event loop every 64 KiB while writing or reading a checkpoint', async () => {
    const { journal } = await start();
    const turns = new TurnCounter();
    const [written, read] = [new Set<number>(), new Set<number>()];
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      for (let i = 0; i < 10; i++) {
        written.add(turns.count);
        yield new Uint8Array(65_536);
      }
    };
    await journal.checkpoint('g', chunks(), OPTIONS);
    for await (const item of journal.replay()) {
      if (item.type === 'record') continue;
      for await (const { length } of item.chunks) if (length > 0) read.add(turns.count);
    }
    turns.stop();
    expect(Math.min(written.size, read.size)).toBeGreaterThan(5); // two turns may have the same number
  });

  it('closes both the file and the source iterator of a failed checkpoint', async () => {
    const { journal, held } = await start();
    let isOver = false;
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      try {
        yield 'no bytes' as never;
      } finally {
        isOver = true;
      }
    };
    await expect(journal.checkpoint('g', chunks(), OPTIONS)).rejects.toMatchObject({ code: 'invalid-option' });
    expect(held).toHaveLength(1);
    expect(isOver).toBe(true);
  });

  it('aborts a checkpoint started just before close()', async () => {
    const { journal, held } = await start();
    const checkpoint = journal.checkpoint('g', gatedSource('state').chunks, OPTIONS);
    await Promise.all([journal.close(), expect(checkpoint).rejects.toMatchObject({ code: 'closed' })]);
    expect(held).toEqual([]);
  });

  it('can write a checkpoint after a failed attempt', async () => {
    const { journal, directory } = await start();
    const broken = (async function* () {
      throw new Error('no state');
    })();
    await expect(journal.checkpoint('g', broken, OPTIONS)).rejects.toThrow('no state');
    await journal.checkpoint('g', source('state'), OPTIONS);
    expect(await checkpointsIn(directory)).toHaveLength(1);
  });

  it('leaks no file handle when creating a segment fails', async () => {
    const held: string[] = [];
    const sync = (): Promise<void> => Promise.reject(systemError('EIO'));
    const faults: { sync?: typeof sync } = {};
    const journal = await openForTest(await temporaryDirectory(), {
      fileLayer: faultyLayer(trackingLayer(held), faults),
    });
    faults.sync = sync;
    await expect(journal.append([entry('g', 1)])).rejects.toMatchObject({ code: 'journal-failed' });
    expect(held).toEqual([]);
  });

  it('leaves no timer behind', async () => {
    const clock = new CountingClock(new VirtualClock());
    await (await openForTest(await temporaryDirectory(), { clock })).close();
    expect(clock.armed).toBe(0);
  });

  it('leaks no file handles when opening fails', async () => {
    const { journal, directory, held } = await start();
    for (const group of ['g', 'h']) await journal.checkpoint(group, source('state'), OPTIONS);
    await journal.close();
    await rename(join(directory, 'checkpoint-0000000001-h'), join(directory, 'checkpoint-0000000002-h'));
    const opened = openFileJournal(journalOptions(directory, { fileLayer: trackingLayer(held) }));
    await expect(opened).rejects.toMatchObject({ code: 'journal-corrupt' });
    expect(held).toEqual([]);
  });
});
