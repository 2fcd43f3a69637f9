import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { systemClock, type Journal, type JournalRecord } from '../../../src/entries/core.ts';
import { withSessions } from '../../../src/entries/host/sessions.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { checkpoint, pendingCheckpoint } from '../../../src/host/driver/checkpoint.ts';
import { SerialQueue } from '../../../src/host/log/serial-queue.ts';
import { encodeHeader } from '../../../src/host/log/snapshot-header.ts';
import { SnapshotTaking, type SnapshotTakingOptions } from '../../../src/host/log/snapshot-taking.ts';
import { journalOptions, temporaryDirectory } from '../../storage/temporary-journal.ts';
import { isThorough } from '../../support/budget.ts';

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** A fake node that applies ten-byte commands. The test sets `known`, the protocol machine's snapshot index. */
class Host {
  applied = 0;
  known = 0;
  /** The state machine's `snapshot` implementation. */
  snapshot: () => Iterable<Uint8Array> | AsyncIterable<Uint8Array> = () => [Uint8Array.of(1)];
  /** The applied indexes at which `snapshot` was called. */
  readonly asked: number[] = [];
  /** The reported snapshot failures. */
  readonly failures: unknown[] = [];
  /** The records that a checkpoint started now must preserve: the vote. */
  carry: readonly JournalRecord[] = [];
  /** The indexes of the snapshots reported as stored. */
  readonly stored: number[] = [];
  isOver = false;
  readonly #clock = new VirtualClock();
  readonly taking: SnapshotTaking;

  constructor(journal: Journal = new MemoryJournal(), options: Partial<SnapshotTakingOptions> = {}) {
    this.taking = new SnapshotTaking({
      reporter: new Reporter({}),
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
  it('takes only one snapshot when `take()` is called twice with no new entries', async () => {
    const host = new Host();
    await host.apply(3);
    expect(await host.taking.take()).toBe(3);
    expect(await host.taking.take()).toBe(3);
    expect(host.asked).toEqual([3]);
  });

  it.each([
    [100_000, 0, 100_000],
    [100_000, 0.4, 90_000],
    [100_000, 0.8, 80_000],
    [1000, 0.8, 1000],
  ])(
    'with `snapshotEveryEntries` %i and member rank %d, takes the first snapshot at entry %i',
    (snapshotEveryEntries, rank, index) => {
      const host = new Host(undefined, { snapshotEveryEntries, memberRank: () => rank });
      while (host.asked.length === 0) {
        host.applied += 100;
        host.taking.applied(1000);
      }
      expect(host.asked).toEqual([index]);
    },
  );

  it.each([
    ['pauses a frozen snapshot while commands are applied', true, 1, true],
    ['does not pause the snapshot of an idle node', true, 0, false],
    ['does not pause a snapshot once the next is half due', true, 5, false],
    ['does not pause a snapshot that blocks commands', false, 1, false],
  ])('%s', async (_, snapshotIsFrozen, commands, pauses) => {
    let now = 0;
    vi.spyOn(systemClock, 'now').mockImplementation(() => ++now);
    const after = vi.spyOn(systemClock, 'after');
    onTestFinished(() => void vi.restoreAllMocks());
    const stateMachine = { apply: () => [], snapshot: () => [Uint8Array.of(1)], async restore() {}, snapshotIsFrozen };
    const host = new Host(undefined, { clock: systemClock, stateMachine });
    await host.apply(1);
    const taken = host.taking.take();
    host.applied += commands;
    if (commands > 0) host.taking.applied(10);
    await taken;
    expect(after.mock.calls.some(([ms]) => ms < 10)).toBe(pauses);
  });

  it('lowers a large `snapshotEveryBytes` by the member rank', () => {
    const host = new Host(undefined, {
      snapshotEveryEntries: 0,
      snapshotEveryBytes: 64 * 2 ** 20,
      memberRank: () => 0.5,
    });
    while (host.asked.length === 0) {
      host.applied++;
      host.taking.applied(2 ** 20);
    }
    expect(host.asked).toEqual([56]);
  });

  it('counts `snapshotEveryEntries` from the snapshot restored at startup', async () => {
    const host = new Host();
    host.applied = host.known = 95;
    await host.apply(10);
    expect(host.asked).toEqual([105]);
  });

  it('reports a snapshot installed from another node as `last`', () => {
    const { taking } = new Host();
    taking.installed(5);
    expect(taking.last).toEqual({ index: 5, bytes: null, at: 0 });
  });

  it('starts no snapshot while another is being stored', async () => {
    const journal = new MemoryJournal();
    journal.checkpoint = () => new Promise(() => {});
    const host = new Host(journal);
    await host.apply(30);
    expect(host.asked).toEqual([10]);
  });

  it('fails the node if a snapshot fails because the journal is broken', async () => {
    const journal = new MemoryJournal();
    journal.checkpoint = journal.append = () => Promise.reject(new Error('broken'));
    const ends: unknown[] = [];
    await new Host(journal, { fail: (error) => ends.push(error) }).apply(11);
    expect(ends).toMatchObject([{ message: 'broken' }]);
  });

  it('stores the current vote, not a stale one, after waiting for another checkpoint', async () => {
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

  it('does not report a snapshot as stored after the node has stopped', async () => {
    const host = new Host();
    await host.apply(1);
    void host.taking.take();
    host.isOver = true;
    await host.apply(1);
    expect(host.stored).toEqual([]);
  });

  it('resets the `snapshotEveryBytes` count when a snapshot is installed', async () => {
    const host = new Host(new MemoryJournal(), { snapshotEveryEntries: 0, snapshotEveryBytes: 100 });
    await host.apply(6);
    host.taking.installed(6);
    await host.apply(9);
    expect(host.asked).toEqual([]);
    await host.apply(1);
    expect(host.asked).toEqual([16]);
  });

  it('defers a snapshot during a transfer, by at most `maxTrailingEntries`', async () => {
    const host = new Host(new MemoryJournal(), { isSending: () => true, maxTrailingEntries: 5 });
    await host.apply(14);
    expect(host.asked).toEqual([]);
    await host.apply(1);
    expect(host.asked).toEqual([15]);
  });

  it('defers a snapshot during a transfer only until twice `snapshotEveryBytes` is applied', async () => {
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
  ])('a `snapshotEveryBytes` of %i retains log entries from index %i', async (snapshotEveryBytes, first) => {
    const host = new Host(new MemoryJournal(), { snapshotEveryBytes });
    await host.apply(10);
    expect(host.taking.firstToKeep(10, 2)).toBe(first);
  });

  it('discards a local snapshot superseded by an installed snapshot', async () => {
    const host = new Host(new MemoryJournal(), { submit() {} });
    await host.apply(10);
    host.taking.installed(20);
    host.taking.store({ index: 10, header: new Uint8Array(0), keepFrom: 10, carry: [] }, () => {});
    await host.apply(1);
    expect(host.taking.last?.index).toBe(20);
  });

  it("closes the state machine's iterator when a snapshot is superseded", async () => {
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

  it('does not store a snapshot under the index of a dropped snapshot', async () => {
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

  it('does not resubmit a snapshot that failed while waiting for another checkpoint', async () => {
    const journal = new MemoryJournal();
    const other = Promise.withResolvers<void>();
    journal.checkpoint = () => other.promise;
    void checkpoint(journal, 'g', (async function* () {})(), { keepFrom: 1, carry: [] });
    const submitted: number[] = [];
    const host = new Host(journal, { submit: (index) => submitted.push(index) });
    const good = host.snapshot;
    const chunk = Promise.withResolvers<Uint8Array>();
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

  it.each(['alone', 'with sessions'])(
    'releases a frozen snapshot that was never read (state machine %s)',
    async (how) => {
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
    },
  );

  it.each([
    [1000, 5500],
    [20_000, 10_500],
  ])('with callTimeoutMs %i drops a hanging snapshot after %i ms, and reports it once', async (callTimeoutMs, at) => {
    const clock = new VirtualClock();
    const host = new Host(new MemoryJournal(), { clock, callTimeoutMs, reporter: new Reporter({ log() {} }) });
    host.snapshot = () => new Promise(() => {}) as never;
    await host.apply(10);
    await clock.run(20_000);
    expect(host.taking.failure?.at).toBe(at);
    expect(host.failures).toHaveLength(1);
  });

  it('buffers 64 MiB ahead of the journal, then applies backpressure and warns once', async () => {
    const journal = new MemoryJournal();
    const log = vi.fn();
    const host = new Host(journal, { reporter: new Reporter({ log }) });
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

  it.each(['under way', 'queued'])("installs another member's snapshot while a local copy is %s", async (when) => {
    const journal = new MemoryJournal();
    const serial = new SerialQueue((error) => expect.unreachable(String(error)));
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

  const diskFull = new Error('no room');
  const throwing = {
    'at once': () => {
      throw diskFull;
    },
    'before its first chunk': function* () {
      throw diskFull;
    },
    'while its chunks are being read': function* () {
      yield Uint8Array.of(1);
      throw diskFull;
    },
  };

  it.each(Object.entries(throwing))(
    'reports the failure and continues when `snapshot()` throws %s',
    async (_, snapshot) => {
      const unhandled = vi.fn();
      process.on('unhandledRejection', unhandled);
      onTestFinished(() => void process.off('unhandledRejection', unhandled));
      const host = new Host();
      const good = host.snapshot;
      host.snapshot = snapshot;
      await host.apply(35);
      expect(host.asked).toEqual([10, 20, 30]); // a failure does not shorten the interval
      expect(host.failures).toEqual([diskFull, diskFull, diskFull]);
      expect(host.taking.failure).toEqual({ error: diskFull, at: 29 });
      await expect(host.taking.take()).rejects.toBe(diskFull);
      host.snapshot = good;
      await host.apply(10);
      expect(host.taking.failure).toBeNull();
      expect(host.failures).toHaveLength(4);
      await new Promise(setImmediate);
      expect(unhandled).not.toHaveBeenCalled();
    },
  );

  // A full garbage collection takes seconds in a process that has run many test files.
  it.runIf(isThorough)('does not retain chunks in memory after storing them', async () => {
    await using journal = await openFileJournal(journalOptions(join(await temporaryDirectory(), 'journal')));
    const host = new Host(journal);
    const chunkRefs: WeakRef<Uint8Array>[] = [];
    let most = 0;
    host.snapshot = async function* () {
      for (let i = 0; i < 6; i++) {
        const chunk = new Uint8Array(1000);
        chunkRefs.push(new WeakRef(chunk));
        yield chunk;
        await new Promise(setImmediate); // a WeakRef keeps its target alive until the current task ends
        collectGarbage();
        most = Math.max(most, chunkRefs.filter((known) => known.deref() !== undefined).length);
      }
    };
    await host.apply(1);
    await host.taking.take();
    expect(most).toBeLessThan(5);
  });
});

it('a checkpoint stays in progress until it finishes, even if a concurrent one is rejected', async () => {
  const journal = new MemoryJournal();
  const options = { keepFrom: 1, carry: [] };
  let end = (): void => {};
  const slow = async function* (): AsyncGenerator<Uint8Array> {
    await new Promise<void>((resolve) => (end = resolve));
  };
  const first = checkpoint(journal, 'g', slow(), options);
  await expect(checkpoint(journal, 'g', slow(), options)).rejects.toMatchObject({ code: 'checkpoint-under-way' });
  await new Promise(setImmediate);
  expect(pendingCheckpoint(journal, 'g')).toBeDefined();
  end();
  await first;
  await pendingCheckpoint(journal, 'g');
  expect(pendingCheckpoint(journal, 'g')).toBeUndefined();
});

describe('a journal that requests a checkpoint', () => {
  const journalRequesting = (wanted: { keepFrom: number }) =>
    Object.assign(new MemoryJournal(), { wantedCheckpoint: () => wanted });

  it('triggers one snapshot per request', async () => {
    const wanted = { keepFrom: 1 };
    const host = new Host(journalRequesting(wanted));
    await host.apply(3);
    wanted.keepFrom = 3;
    await host.apply(3);
    expect(host.asked).toEqual([1, 4]);
  });

  it.each([0, 1000])(
    'compacts trailing entries, but none beyond the snapshot (snapshotEveryBytes %i)',
    async (snapshotEveryBytes) => {
      const host = new Host(journalRequesting({ keepFrom: 5 }), { snapshotEveryBytes });
      await host.apply(1);
      expect([host.taking.firstToKeep(9, 1), host.taking.firstToKeep(9, 7), host.taking.firstToKeep(2, 1)]).toEqual([
        5, 7, 3,
      ]);
    },
  );

  it('triggers no snapshot if automatic snapshots are off', async () => {
    const host = new Host(journalRequesting({ keepFrom: 1 }), { snapshotEveryEntries: 0 });
    await host.apply(3);
    expect(host.asked).toEqual([]);
  });
});

it('compaction keeps just the entries after the snapshot while the disk is low, and trailing entries otherwise', () => {
  const firstKept = (isLow: boolean) =>
    new Host(new MemoryJournal(), { isDiskLow: () => isLow }).taking.firstToKeep(10, 2);
  expect([true, false].map(firstKept)).toEqual([11, 2]);
});

it.each([
  [8000, 1],
  [70_000, 4],
  [90_000, 6],
])('doubles the stall timeout up to a limit: of six snapshots of %i ms, %i are dropped', async (ms, dropped) => {
  const clock = new VirtualClock();
  const host = new Host(undefined, { clock, reporter: new Reporter({ log() {} }) });
  host.snapshot = async function* () {
    await new Promise<void>((resolve) => clock.after(ms, resolve));
    yield Uint8Array.of(1);
  };
  for (let i = 0; i < 6; i++) {
    await host.apply(10);
    await clock.run(ms + 1);
  }
  expect([host.failures.length, host.stored.length]).toEqual([dropped, 6 - dropped]);
});

describe('while a member catches up from a snapshot', () => {
  /** An outpaced member that needs the log from `needed` on. Up to 5 trailing entries are kept. */
  function hostWith(needed: number, options: Partial<SnapshotTakingOptions> = {}) {
    const member = { needed, isOutpaced: true };
    const oldestNeeded = (members: string) => (members === 'all' || member.isOutpaced ? member.needed : Infinity);
    return { member, host: new Host(undefined, { maxTrailingEntries: 5, oldestNeeded, ...options }) };
  }

  it.each([
    ['the stored snapshot', 0, {}, 15],
    ['an entry before the trailing entries', 5, {}, 15],
    ['the first trailing entry', 6, {}, 10],
    ['the stored snapshot, but the disk is low', 0, { isDiskLow: () => true }, 10],
    ['the stored snapshot, and the bytes are limited', 0, { snapshotEveryBytes: 30 }, 6],
    ['an entry beyond the byte limit', 1, { snapshotEveryBytes: 25 }, 3],
  ])('if it needs %s (%i, %j), the automatic snapshot is at entry %i', async (_, needed, options, index) => {
    const { host } = hostWith(needed, options);
    await host.apply(16);
    expect(host.asked[0]).toBe(index);
  });

  it('callers share one postponed snapshot, each time that the member would be set back', async () => {
    const { host, member } = hostWith(0);
    for (const index of [3, 6]) {
      member.needed = 0;
      await host.apply(3);
      let pauses = 0;
      const pause = async () => void (++pauses === 3 && (member.needed = Infinity));
      const calls = [host.taking.takeForCaller(pause), host.taking.takeForCaller(pause)];
      expect(host.asked).not.toContain(index);
      expect([await Promise.all(calls), pauses]).toEqual([[index, index], 3]);
    }
  });

  it('a caller does not wait if the member is not outpaced, or if nothing is new', async () => {
    const { host, member } = hostWith(0);
    const take = () => host.taking.takeForCaller(() => expect.unreachable());
    await host.apply(3);
    member.isOutpaced = false;
    expect(await take()).toBe(3);
    member.isOutpaced = true;
    expect(await take()).toBe(3);
  });
});
