import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { deferred } from '../../../src/base/waiting/index.js';
import type { Journal, JournalRecord } from '../../../src/entries/core.js';
import { withSessions } from '../../../src/entries/host/sessions.js';
import { openFileJournal } from '../../../src/entries/storage/file.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { checkpoint, checkpointUnderWay } from '../../../src/io/driver/checkpoint.js';
import { encodeHeader } from '../../../src/replication/log/snapshot-header.js';
import { Serial } from '../../../src/replication/log/serial.js';
import { SnapshotTaking, type SnapshotTakingOptions } from '../../../src/replication/log/snapshot-taking.js';
import { isThorough } from '../../support/budget.js';
import { journalOptions, temporaryDirectory } from '../../io/storage/temporary-place.js';

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** A node that applies commands of ten bytes each, and whose machine hears of snapshots when the test says so. */
class Host {
  applied = 0;
  known = 0;
  /** What the state machine does when it is asked. */
  snapshot: () => Iterable<Uint8Array> | AsyncIterable<Uint8Array> = () => [Uint8Array.of(1)];
  /** At which indexes it was asked. */
  readonly asked: number[] = [];
  /** What it was told of failures. */
  readonly failures: unknown[] = [];
  /** What a checkpoint carries that is begun now: the vote. */
  carry: readonly JournalRecord[] = [];
  /** The snapshots that it was told of. */
  readonly stored: number[] = [];
  isOver = false;
  readonly #clock = new VirtualClock();
  readonly taking: SnapshotTaking;

  constructor(journal: Journal = new MemoryJournal(), options: Partial<SnapshotTakingOptions> = {}) {
    this.taking = new SnapshotTaking({
      stateMachine: {
        apply: () => [],
        snapshot: () => (this.asked.push(this.applied), this.snapshot()),
        restore: async (chunks) => void (await buffer(chunks)),
      },
      journal,
      group: 'g',
      clock: this.#clock,
      snapshotEveryEntries: 10,
      snapshotEveryBytes: 0,
      maxTrailingEntries: 0,
      appliedIndex: () => this.applied,
      snapshotIndex: () => this.known,
      isSending: () => false,
      isOver: () => this.isOver,
      run: (job) => void job(),
      submit: (index) => {
        this.taking.store({ index, header: new Uint8Array(0), keepFrom: index, carry: this.carry }, () => {
          this.stored.push(index);
        });
      },
      failed: (error) => this.failures.push(error),
      fail: (error) => expect.unreachable(String(error)),
      ...options,
    });
  }

  async apply(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      this.applied++;
      this.taking.applied(10);
      await this.#clock.run(1);
    }
  }
}

describe('taking snapshots', () => {
  it('answers the second call though the machine has not heard of the first snapshot yet', async () => {
    const host = new Host();
    await host.apply(3);
    expect(await host.taking.take()).toBe(3);
    expect(await host.taking.take()).toBe(3);
    expect(host.asked).toEqual([3]);
  });

  it('takes the next one as many entries after that of an earlier run', async () => {
    const host = new Host();
    host.applied = host.known = 95;
    await host.apply(10);
    expect(host.asked).toEqual([105]);
  });

  it('names one that came from another node as the last', () => {
    const { taking } = new Host();
    taking.installed(5);
    expect(taking.last).toEqual({ index: 5, bytes: null, at: 0 });
  });

  it('takes no other one while one is stored', async () => {
    const journal = new MemoryJournal();
    journal.checkpoint = () => new Promise(() => {});
    const host = new Host(journal);
    await host.apply(30);
    expect(host.asked).toEqual([10]);
  });

  it('ends the node when one failed because the journal is over', async () => {
    const journal = new MemoryJournal();
    journal.checkpoint = journal.append = () => Promise.reject(new Error('broken'));
    const ends: unknown[] = [];
    await new Host(journal, { fail: (error) => ends.push(error) }).apply(11);
    expect(ends).toMatchObject([{ message: 'broken' }]);
  });

  it('carries the vote of the moment when it is stored, not of that when it began to wait for another one', async () => {
    const journal = new MemoryJournal();
    const host = new Host(journal);
    const vote = (byte: number): Promise<void> => {
      host.carry = [{ group: 'g', index: 0, data: Uint8Array.of(byte) }];
      return journal.append(host.carry);
    };
    await vote(1);
    let end = (): void => {};
    const other = async function* (): AsyncGenerator<Uint8Array> {
      await new Promise<void>((resolve) => (end = resolve));
    };
    const ended = checkpoint(journal, 'g', other(), { keepFrom: 1, carry: host.carry });
    await host.apply(1);
    const taken = host.taking.take();
    await vote(2);
    end();
    await Promise.all([ended, taken]);
    const votes: number[] = [];
    for await (const item of journal.replay()) if (item.type === 'record') votes.push(item.record.data[0]!);
    expect(votes.at(-1)).toBe(2);
  });

  it('tells of no snapshot that is stored when the node is over', async () => {
    const host = new Host();
    await host.apply(1);
    void host.taking.take();
    host.isOver = true;
    await host.apply(1);
    expect(host.stored).toEqual([]);
  });

  it('counts bytes from the snapshot of another member on, when it got one', async () => {
    const host = new Host(new MemoryJournal(), { snapshotEveryEntries: 0, snapshotEveryBytes: 100 });
    await host.apply(6);
    host.taking.installed(6);
    await host.apply(9);
    expect(host.asked).toEqual([]);
    await host.apply(1);
    expect(host.asked).toEqual([16]);
  });

  it('waits for one that is being sent to another member, but not for ever', async () => {
    const host = new Host(new MemoryJournal(), { isSending: () => true, maxTrailingEntries: 5 });
    await host.apply(14);
    expect(host.asked).toEqual([]);
    await host.apply(1);
    expect(host.asked).toEqual([15]);
  });

  it('waits for one that is being sent only until twice the bytes are applied', async () => {
    const host = new Host(new MemoryJournal(), {
      isSending: () => true,
      maxTrailingEntries: 99,
      snapshotEveryBytes: 30,
    });
    await host.apply(13);
    expect(host.asked).toEqual([6, 12]);
  });

  it.each([
    [0, 2],
    [45, 6],
    [500, 2],
  ])('with snapshotEveryBytes %i keeps the log from entry %i', async (snapshotEveryBytes, first) => {
    const host = new Host(new MemoryJournal(), { snapshotEveryBytes });
    await host.apply(10);
    expect(host.taking.firstToKeep(10, 2)).toBe(first);
  });

  it('stores none that the snapshot of another member has overtaken', async () => {
    const host = new Host(new MemoryJournal(), { submit() {} });
    await host.apply(10);
    host.taking.installed(20);
    host.taking.store({ index: 10, header: new Uint8Array(0), keepFrom: 10, carry: [] }, () => {});
    await host.apply(1);
    expect(host.taking.last?.index).toBe(20);
  });

  it('lets the state machine know that its pieces are not needed any more', async () => {
    const host = new Host();
    let ended = 0;
    const next = (): Promise<never> => new Promise(() => {});
    const end = (): Promise<{ done: true; value: undefined }> => {
      ended++;
      return Promise.resolve({ done: true, value: undefined });
    };
    host.snapshot = () => ({ [Symbol.asyncIterator]: () => ({ next, return: end }) });
    await host.apply(1);
    const taken = host.taking.take();
    await new Promise(setImmediate);
    host.taking.installed(5);
    expect(await taken).toBe(5);
    await new Promise(setImmediate);
    expect(ended).toBe(1);
  });

  it('does not store a snapshot under the index of one that was dropped', async () => {
    const host = new Host(new MemoryJournal(), { submit() {} });
    const good = host.snapshot;
    host.snapshot = () => ['text' as never];
    await host.apply(10);
    host.snapshot = good;
    await host.apply(10);
    host.taking.store({ index: 10, header: new Uint8Array(0), keepFrom: 10, carry: [] }, () => {});
    await new Promise(setImmediate);
    expect(host.taking.last).toBeNull();
  });

  it('does not ask the machine again for a dropped snapshot, which would displace the next one', async () => {
    const journal = new MemoryJournal();
    const other = deferred();
    journal.checkpoint = () => other.promise;
    void checkpoint(journal, 'g', (async function* () {})(), { keepFrom: 1, carry: [] });
    const submitted: number[] = [];
    const host = new Host(journal, { submit: (index) => submitted.push(index) });
    const good = host.snapshot;
    const chunk = deferred<Uint8Array>();
    host.snapshot = async function* () {
      yield await chunk.promise;
    };
    await host.apply(10);
    host.taking.store({ index: 10, header: new Uint8Array(0), keepFrom: 10, carry: [] }, () => {});
    chunk.reject(new Error('no room'));
    host.snapshot = good;
    await host.apply(10);
    other.resolve();
    await host.apply(1);
    expect(submitted).toEqual([10, 20]);
  });

  it.each(['alone', 'with sessions'])('releases a frozen snapshot that was never read, %s', async (how) => {
    const release = vi.fn();
    const machine = {
      snapshotIsFrozen: true,
      apply: () => [],
      restore: async (chunks: AsyncIterable<Uint8Array>) => void (await buffer(chunks)),
      *snapshot() {
        try {
          yield Uint8Array.of(1);
        } finally {
          release();
        }
      },
    };
    const stateMachine = how === 'alone' ? machine : withSessions(machine);
    const host = new Host(new MemoryJournal(), { stateMachine, submit() {} });
    await host.apply(10);
    host.taking.close(new Error('closed'));
    await new Promise(setImmediate);
    expect(release).toHaveBeenCalledOnce();
  });

  it.each([
    [1000, 5500],
    [20_000, 10_500],
  ])('with callTimeoutMs %i drops a hanging snapshot after %i ms, and reports it once', async (callTimeoutMs, at) => {
    const clock = new VirtualClock();
    const host = new Host(new MemoryJournal(), { clock, callTimeoutMs, log() {} });
    host.snapshot = () => new Promise(() => {}) as never;
    await host.apply(10);
    await clock.run(20_000);
    expect(host.taking.failure?.at).toBe(at);
    expect(host.failures).toHaveLength(1);
  });

  it('copies 64 MiB ahead of the journal, then follows its pace, and warns once', async () => {
    const journal = new MemoryJournal();
    const log = vi.fn();
    const host = new Host(journal, { log });
    const chunk = new Uint8Array(16 * 2 ** 20);
    let made = 0;
    host.snapshot = function* () {
      for (made = 1; made < 8; made++) yield chunk;
    };
    const seen: number[] = [];
    journal.checkpoint = async (_, chunks) => {
      const iterator = chunks[Symbol.asyncIterator]();
      while ((await iterator.next()).done !== true) await new Promise(setImmediate).then(() => seen.push(made));
    };
    await host.apply(1);
    await host.taking.take();
    expect(seen).toEqual([5, 6, 7, 8, 8, 8, 8, 8]);
    expect(host.taking.last?.bytes).toBe(7 * chunk.length);
    expect(log).toHaveBeenCalledOnce();
  });

  it.each(['under way', 'queued'])('installs the snapshot of another member while a copy is %s', async (when) => {
    const journal = new MemoryJournal();
    const serial = new Serial((error) => expect.unreachable(String(error)));
    const host = new Host(journal, { run: (job) => serial.run(job), submit() {} });
    host.snapshot = () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise<never>(() => {}) }) });
    await host.apply(1);
    const arrived = async function* () {
      yield encodeHeader(Uint8Array.of(1));
    };
    await journal.checkpoint('g', arrived(), { keepFrom: 1, carry: [] });
    if (when === 'queued') serial.run(() => Promise.resolve());
    const taken = host.taking.take();
    host.taking.install(5, () => {});
    expect(await taken).toBe(5);
    expect(host.failures).toEqual([]);
    await host.apply(14);
    expect(host.asked.at(-1)).toBe(15);
  });

  const noRoom = new Error('no room');
  const throwing = {
    'at once': () => {
      throw noRoom;
    },
    'before its first piece': function* () {
      throw noRoom;
    },
    'while its pieces are taken': function* () {
      yield Uint8Array.of(1);
      throw noRoom;
    },
  };

  it.each(Object.entries(throwing))('tells when the state machine throws %s, and goes on', async (_, snapshot) => {
    const unhandled = vi.fn();
    process.on('unhandledRejection', unhandled);
    onTestFinished(() => void process.off('unhandledRejection', unhandled));
    const host = new Host();
    const good = host.snapshot;
    host.snapshot = snapshot;
    await host.apply(35);
    expect(host.asked).toEqual([10, 20, 30]); // no sooner after one that failed than after one that did not
    expect(host.failures).toEqual([noRoom, noRoom, noRoom]);
    expect(host.taking.failure).toEqual({ error: noRoom, at: 29 });
    await expect(host.taking.take()).rejects.toBe(noRoom);
    host.snapshot = good;
    await host.apply(10);
    expect(host.taking.failure).toBeNull();
    expect(host.failures).toHaveLength(4);
    await new Promise(setImmediate);
    expect(unhandled).not.toHaveBeenCalled();
  });

  // Collecting all garbage takes seconds in a process that has run many files.
  it.runIf(isThorough)('keeps no piece in memory that is stored', async () => {
    await using journal = await openFileJournal(journalOptions(join(await temporaryDirectory(), 'journal')));
    const host = new Host(journal);
    const pieces: WeakRef<Uint8Array>[] = [];
    let most = 0;
    host.snapshot = async function* () {
      for (let i = 0; i < 6; i++) {
        const piece = new Uint8Array(1000);
        pieces.push(new WeakRef(piece));
        yield piece;
        await new Promise(setImmediate); // until then a WeakRef keeps what it was made for
        collectGarbage();
        most = Math.max(most, pieces.filter((known) => known.deref() !== undefined).length);
      }
    };
    await host.apply(1);
    await host.taking.take();
    expect(most).toBeLessThan(5);
  });
});

it('a checkpoint is under way until it has ended, also when another one was refused meanwhile', async () => {
  const journal = new MemoryJournal();
  const options = { keepFrom: 1, carry: [] };
  let end = (): void => {};
  const slow = async function* (): AsyncGenerator<Uint8Array> {
    await new Promise<void>((resolve) => (end = resolve));
  };
  const first = checkpoint(journal, 'g', slow(), options);
  await expect(checkpoint(journal, 'g', slow(), options)).rejects.toMatchObject({ code: 'checkpoint-under-way' });
  await new Promise(setImmediate);
  expect(checkpointUnderWay(journal, 'g')).toBeDefined();
  end();
  await first;
  await checkpointUnderWay(journal, 'g');
  expect(checkpointUnderWay(journal, 'g')).toBeUndefined();
});

describe('a journal that wants a checkpoint', () => {
  const wanting = (wanted: { keepFrom: number }) =>
    Object.assign(new MemoryJournal(), { wantedCheckpoint: () => wanted });

  it('gets one snapshot for each request', async () => {
    const wanted = { keepFrom: 1 };
    const host = new Host(wanting(wanted));
    await host.apply(3);
    wanted.keepFrom = 3;
    await host.apply(3);
    expect(host.asked).toEqual([1, 4]);
  });

  it.each([0, 1000])(
    'has trailing entries dropped, but none after the snapshot (snapshotEveryBytes %i)',
    async (snapshotEveryBytes) => {
      const host = new Host(wanting({ keepFrom: 5 }), { snapshotEveryBytes });
      await host.apply(1);
      expect([host.taking.firstToKeep(9, 1), host.taking.firstToKeep(9, 7), host.taking.firstToKeep(2, 1)]).toEqual([
        5, 7, 3,
      ]);
    },
  );

  it('gets none if automatic snapshots are off', async () => {
    const host = new Host(wanting({ keepFrom: 1 }), { snapshotEveryEntries: 0 });
    await host.apply(3);
    expect(host.asked).toEqual([]);
  });
});
