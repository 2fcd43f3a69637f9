import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { describe, expect, it, vi } from 'vitest';
import type { Journal } from '../../src/core/journal.ts';
import { RaftNode } from '../../src/raft/node.ts';
import { entries, entry, replayAll, chunksOf } from '../../src/tools/testing/conformance/journal-fixture.ts';
import { journalCases } from '../../src/tools/testing/conformance/journal.ts';
import { MemoryNetwork } from '../../src/transport/memory.ts';
import { counter } from '../tooling/counter.ts';

type Pair = [string, Uint8Array];

/** A key-value store whose batches take a turn of the event loop. */
class Store {
  readonly pairs: Map<string, Uint8Array>;
  isFull = false;

  constructor(pairs: Iterable<Pair> = []) {
    this.pairs = new Map(pairs);
  }

  async entries(): Promise<Pair[]> {
    return [...this.pairs].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  async batch(put: Pair[], remove: string[]): Promise<void> {
    await new Promise(setImmediate);
    if (this.isFull) throw new Error('full');
    for (const [key, value] of put) this.pairs.set(key, value.slice());
    for (const key of remove) this.pairs.delete(key);
  }
}

async function importFromGuide(): Promise<{ KeyValueJournal: { open(store: Store): Promise<Journal> } }> {
  const [, code] = /## Write a journal[^]*?```ts\n([^]*?)```/.exec(
    readFileSync('docs/guide/custom-storage.md', 'utf8'),
  )!;
  const folder = mkdtempSync(join(tmpdir(), 'quorate-guide-'));
  try {
    writeFileSync(join(folder, 'journal.mjs'), transformSync(code!, { loader: 'ts' }).code);
    return await import(join(folder, 'journal.mjs'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const { KeyValueJournal } = await importFromGuide();

function place() {
  let store = new Store();
  return { open: () => KeyValueJournal.open(store), crash: () => void (store = new Store(store.pairs)) };
}

describe('the example journal in the storage guide', () => {
  for (const { name, run } of journalCases({ place }, { persistent: true, exclusive: false, crashes: true }))
    it(name, run);

  it('does not resurrect overwritten entries when reopened after a checkpoint', async () => {
    const { open } = place();
    const journal = await open();
    await journal.append([...entries('g', 1, 5), entry('g', 2, 'new')]);
    await journal.checkpoint('g', chunksOf('state'), { keepFrom: 3, carry: [] });
    expect(await replayAll(await open())).toEqual(['g=state']);
  });

  it("reopens a log whose first entry has an index above the checkpoint's `keepFrom`", async () => {
    const { open } = place();
    const journal = await open();
    await journal.checkpoint('g', chunksOf('old'), { keepFrom: Infinity, carry: [] });
    await journal.append([entry('g', 50)]);
    await journal.checkpoint('g', chunksOf('new'), { keepFrom: 3, carry: [] });
    expect(await replayAll(await open())).toEqual(['g=new', 'g50:g50']);
  });

  it('neither writes nor reads after a failed write', async () => {
    const store = new Store();
    await using journal = await KeyValueJournal.open(store);
    store.isFull = true;
    await expect(journal.append([entry('g', 1)])).rejects.toThrow('full');
    store.isFull = false;
    await expect(journal.append([entry('g', 2)])).rejects.toThrow('full');
    await expect(journal.read('g', 1, 2)).rejects.toThrow('full');
    expect(store.pairs.size).toBe(0);
  });

  it("preserves a Raft node's state across restarts, and shrinks after snapshots", async () => {
    const store = new Store();
    let count = 0;
    for (let start = 0; start < 4; start++) {
      await using transport = new MemoryNetwork().transport('a');
      await using journal = await KeyValueJournal.open(store);
      const options = { transport, journal, stateMachine: counter(), members: { a: null }, trailingEntries: 3 };
      await using node = await RaftNode.open(options);
      await node.ready();
      for (let i = 0; i < 30; i++) {
        expect(await node.propose(Uint8Array.of(1))).toBe(++count);
        if (i === 26) await node.snapshot();
      }
      expect(store.pairs.size).toBeLessThan(10);
    }
  });
});

it('the example journal writes waiting appends in one batch', async () => {
  const store = new Store();
  const batch = vi.spyOn(store, 'batch');
  await using journal = await KeyValueJournal.open(store);
  await Promise.all(entries('g', 1, 20).map((record) => journal.append([record])));
  expect(batch.mock.calls.length).toBeLessThanOrEqual(2);
  expect(store.pairs.size).toBe(20);
});
