import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { workOf } from '../../../src/core/waiting/work.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { RetryLaterError } from '../../../src/entries/jobs.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { Projection, type DeliveryIn, type GroupEngine, type StreamEngine } from '../../../src/entries/stream.ts';
import { CrashDetector } from '../../../src/services/stream/groups/crash-detector.ts';
import type { CommitMetadata } from '../../../src/services/stream/groups/offset-committer.ts';
import { resume } from '../../../src/services/stream/groups/resume.ts';
import { overlay } from '../../support/engine-world.ts';
import { never, range } from '../jobs/world.ts';
import { numberStream } from './number-stream.ts';
import { World } from './world.ts';

/** A stream with three records, and a consumer database that can be backed up, restored and wiped. */
async function setUpLedger() {
  const all = await numberStream(3, 1);
  const { world, stream } = all;
  const sqlite = new DatabaseSync(':memory:');
  sqlite.exec('CREATE TABLE seen (n int)');
  const tables = ['seen', 'quorate_stream_positions'];
  const options = { database: sqliteDatabase(sqlite, { clock: world.clock }), log: vi.fn() };
  const add = ({ data }: { data: number }, { query }: DeliveryIn) =>
    world.sleep(30).then(() => query('INSERT INTO seen VALUES (?)', [data]));
  return {
    ...all,
    options,
    add,
    start: () => stream.consume('g', add, options),
    rows: () => sqlite.prepare('SELECT n FROM seen').all().flatMap(Object.values),
    seek: async (offset: number) => world.end(all.group.seek(`${(await world.end(stream.status())).id}:0.${offset}`)),
    backUp: () => tables.forEach((name) => sqlite.exec(`CREATE TABLE old_${name} AS SELECT * FROM ${name}`)),
    restore: () =>
      tables.forEach((name) => sqlite.exec(`DELETE FROM ${name}; INSERT INTO ${name} SELECT * FROM old_${name}`)),
    rewind: () => sqlite.exec('DELETE FROM seen; UPDATE quorate_stream_positions SET place = 0'),
    wipe: () => sqlite.exec('DELETE FROM seen; DROP TABLE quorate_stream_positions'),
  };
}

it.each([
  ['transaction', 500],
  ['connection', 1500],
] as const)("`untilCaughtUp` resolves while its caller holds the database's only %s", async (hold, timeoutMs) => {
  const { world, group, options, start, caughtUp } = await setUpLedger();
  start();
  await caughtUp();
  await expect(world.end(options.database[hold](() => group.untilCaughtUp({ timeoutMs })))).resolves.toBeUndefined();
});

describe('a consumer database that was restored or wiped', () => {
  it('redelivers lost records after a restore, except records that a seek skipped', async () => {
    const ledger = await setUpLedger();
    const work = async () => {
      const consumer = ledger.start();
      await ledger.world.run(1);
      await ledger.caughtUp();
      await ledger.world.end(consumer.close());
    };
    await work();
    ledger.backUp();
    for (const from of [3, 6]) {
      await ledger.append(from, from + 2);
      await work();
      await ledger.append(from + 2, from + 3);
      await ledger.seek(from + 3);
      await work();
    }
    expect(ledger.options.log).not.toHaveBeenCalled();
    ledger.restore();
    await work();
    expect(ledger.rows()).toEqual([0, 1, 2, 3, 4, 6, 7]);
    expect(ledger.options.log).toHaveBeenCalledOnce();
  });

  it('applies no record again after a wipe, until a seek', async () => {
    const { world, start, caughtUp, wipe, rows, seek } = await setUpLedger();
    const consumer = start();
    await caughtUp();
    await world.end(consumer.close());
    wipe();
    start();
    await world.run(60_000);
    expect(rows()).toEqual([]);
    await seek(0);
    await caughtUp();
    expect(rows()).toEqual(range(3));
  });

  it.each(['write', 'wait', 'timer'])('a running consumer detects the restore on its next %s', async (by) => {
    const { world, start, caughtUp, append, backUp, restore, rows } = await setUpLedger();
    start();
    await caughtUp();
    backUp();
    await append(3, 6);
    await caughtUp();
    restore();
    if (by === 'write') await append(6, 7);
    await (by === 'wait' ? caughtUp() : world.run(by === 'write' ? 3000 : 18_000));
    expect(rows()).toEqual(range(by === 'write' ? 7 : 6));
  });

  it('marks a projection as not ready in all processes until it has caught up', async () => {
    const { world, stream, add, options, rewind, rows } = await setUpLedger();
    const totals = new Projection(stream, 'p');
    const reader = new Projection(world.open().stream('s'), 'p');
    const stopped = await world.end(totals.run(1, () => {}));
    await world.end(totals.untilReady(1).then(() => stopped.close()));
    const projector = await world.end(totals.run(2, add, options));
    await world.end(totals.untilReady(2));
    rewind();
    expect(await world.end(totals.untilReady(2).then(rows))).toEqual(range(3));
    await world.end(projector.close().then(() => projector.consumer.group.pause()));
    rewind();
    await world.end(totals.run(2, add, options));
    expect(await world.end(reader.current())).toBeNull();
    await world.end(projector.consumer.group.resume());
    expect(await world.end(reader.untilReady(2).then(rows))).toEqual(range(3));
  });

  it('a read-only process detects the restore if it is given the database', async () => {
    const { world, stream, add, options, append, backUp, restore } = await setUpLedger();
    const given = { database: options.database };
    const elsewhere = world.open().stream('s');
    const group = elsewhere.group('p-v1', given);
    const reader = new Projection(elsewhere, 'p', given);
    const projector = await world.end(new Projection(stream, 'p').run(1, add, options));
    await expect(reader.run(2, () => {})).rejects.toMatchObject({ option: 'database' });
    await world.end(reader.untilReady(1));
    backUp();
    await append(3, 5);
    const { end } = await world.end(stream.status());
    expect(await world.end(reader.waitFor(end))).toBe(1);
    await world.end(projector.close());
    restore();
    expect(await world.end(reader.status())).toMatchObject({ current: null, versions: [{ lag: 2, isReady: false }] });
    const brief = { timeoutMs: 50 };
    const waits = [group.untilCaughtUp(brief), reader.waitFor(end, brief), reader.untilReady(1, brief)];
    expect(await world.end(Promise.allSettled(waits))).toMatchObject(
      waits.map(() => ({ reason: { code: 'timeout' } })),
    );
    await append(5, 6);
    await world.end(group.seek('end'));
    expect((await world.end(group.status())).lag).toBe(0);
  });

  it('`status` reads lag from the database, and falls back to the engine if the database hangs', async () => {
    const { world, start, caughtUp, wipe, options, stream } = await setUpLedger();
    const { group } = start();
    await caughtUp();
    await world.end(group.pause());
    wipe();
    expect((await world.end(group.status())).lag).toBe(3);
    vi.spyOn(options.database, 'connection').mockImplementation(never);
    expect((await world.end(group.status())).lag).toBe(0);
    const asked = stream.group('g', { database: options.database }).status();
    await expect(world.end(asked, 1000)).rejects.toMatchObject({ code: 'timeout' });
  });

  it('warns once when a restore undoes a dead-letter replay', async () => {
    const { world, stream, start, caughtUp, options, backUp, restore } = await setUpLedger();
    const broken = stream.consume('g', () => Promise.reject(new Error('bug')), {
      database: options.database,
      maxAttempts: 1,
    });
    await caughtUp();
    await world.end(broken.close());
    backUp();
    await world.end(start().replayDead());
    await world.run(16_000);
    expect(options.log).not.toHaveBeenCalled();
    restore();
    await world.run(31_000);
    start();
    await world.run(100);
    expect(options.log.mock.calls).toEqual([['warn', expect.stringContaining('replayDead'), expect.anything()]]);
  });

  describe('a backup older than some dead letters', () => {
    /** Records 0 to 2 are dead-lettered before the backup, and records 3 to 5 after it. */
    async function restored() {
      const ledger = await setUpLedger();
      const { world, stream, options } = ledger;
      const fail = async () => {
        const broken = stream.consume('g', () => Promise.reject(new Error('bug')), { ...options, maxAttempts: 1 });
        await ledger.caughtUp();
        await world.end(broken.close());
      };
      await fail();
      ledger.backUp();
      await ledger.append(3, 6);
      await fail();
      ledger.restore();
      return { ...ledger, fail };
    }

    it('does not replay dead letters whose records were handled after the restore', async () => {
      const { world, start, caughtUp, rows } = await restored();
      const consumer = start();
      await caughtUp();
      await world.end(consumer.close());
      await world.end(start().replayDead());
      expect(rows()).toEqual([3, 4, 5, 0, 1, 2]);
    });

    it('does not redeliver records whose dead letters were already replayed', async () => {
      const { world, group, start, caughtUp, rows } = await restored();
      await world.end(group.pause());
      await world.end(start().replayDead());
      await world.end(group.resume());
      await caughtUp();
      expect(rows()).toEqual(range(6));
    });

    it('applies a record once even if it was dead-lettered twice', async () => {
      const { world, start, fail, rows } = await restored();
      await world.run(300_000); // lets the first dead letters' ids leave the deduplication window
      await fail();
      expect(await world.end(start().replayDead())).toBe(9);
      expect(rows()).toEqual(range(6));
    });

    it("after a seek, redelivers only the records from the seek's offset on", async () => {
      const { world, start, caughtUp, seek, rows } = await restored();
      const consumer = start();
      await caughtUp();
      await seek(4);
      await caughtUp();
      expect(rows()).toEqual([3, 4, 5, 4, 5]);
      await world.end(consumer.replayDead());
      expect(rows().slice(5)).toEqual([0, 1, 2]);
    });
  });

  it.each<[number, CommitMetadata, number, number[][]]>([
    [9, { at: 8 }, 3, [[8, 9]]],
    [8, { at: 8 }, 8, [[3, 8]]],
    [9, { at: 2 }, 9, [[3, 9]]],
    [
      1,
      {
        at: 8,
        skips: [
          [0, 2],
          [5, 6],
        ],
      },
      1,
      [[0, 1]],
    ],
    [1, { at: 1, seek: 's' }, 3, []],
  ])('from offset 3, a seek to %i with metadata %j resumes at %i and skips %j', (to, metadata, offset, skips) => {
    const assignment = { offset: to, isCopy: true, seek: { id: 's', offset: to } };
    expect(resume({ offset: 3, seek: '' }, assignment, metadata)).toEqual({ offset, skips });
  });
});

it('a consumer persists which records finished ahead of a failing record, while still running', async () => {
  const { world, stream, consume } = await numberStream(9, 9, 1);
  consume((n) => (n === 0 ? Promise.reject(new Error('down')) : Promise.resolve()));
  await world.run(5000);
  const { id } = await world.end(stream.status());
  const stored = await world.end(world.store.get(`stream/${id}/positions/g/0`));
  expect(JSON.parse(stored!.text)).toMatchObject({ offset: 0, passed: { offset: 8, open: [0] } });
});

it.each([false, true])(
  'a consumer does not count a `RetryLaterError` as an attempt (database: %s)',
  async (hasDatabase) => {
    const { stream, options, caughtUp } = await setUpLedger();
    const attempts: number[] = [];
    const handle = (_: unknown, { attempt }: { attempt: number }) => {
      if (attempts.push(attempt) <= 12) throw new RetryLaterError({ delayMs: 10 });
    };
    stream.consume('g', handle, hasDatabase ? options : {});
    await caughtUp();
    expect(attempts).toEqual(Array(15).fill(1));
  },
);

describe('a record that crashes its process', () => {
  it.each([
    [false, 1, 4],
    [false, 6, 6],
    [true, 5, 5],
    [false, undefined, 5],
    [true, undefined, 5],
  ])(
    'with database %s and maxAttempts %s, dead-letters only that record after %i crashes',
    async (hasDatabase, maxAttempts, expected) => {
      const { world, group, seen, consume } = await numberStream(9, 9, 2);
      const database = sqliteDatabase(new DatabaseSync(':memory:'), { clock: world.clock });
      let crashes = 0;
      let isDown = false;
      // A process that is down commits nothing.
      const join: GroupEngine['join'] = (info, name, member) =>
        world.engine.groups.join(info, name, {
          ...member,
          run: (held) =>
            member.run({ ...held, commit: async (...values) => (isDown ? undefined : held.commit(...values)) }),
        });
      const work = async (n: number, signal: AbortSignal) => {
        isDown ||= n === 4;
        await world.sleep(1);
        if (isDown) await world.sleep(Infinity, signal);
        signal.throwIfAborted();
      };
      const options = {
        ...(maxAttempts && { maxAttempts }),
        backoffMs: 1,
        drainMs: 0,
        ...(hasDatabase && { database }),
      };
      for (const _ of range(expected + 1)) {
        await world.end(world.sleep(1));
        isDown = false;
        const consumer = consume(work, options, { groups: overlay(world.engine.groups, { join }) });
        await world.run(60);
        await world.end(consumer.close());
        crashes += Number(isDown);
      }
      expect([crashes, new Set(seen).size]).toEqual([expected, 8]);
      expect(await world.end(group.deadLetters())).toMatchObject([{ data: 4, attempts: expected }]);
    },
  );

  function open(metadata: CommitMetadata) {
    const { clock } = new World();
    const save = vi.fn(async () => {});
    const crashes = new CrashDetector({ clock, lastSuspectAttempt: Promise.resolve() } as never, metadata, save);
    const begin = (ageMs: number) => crashes.begin({ records: [{ time: clock.wall() - ageMs }], end: 9 } as never);
    return { clock, save, crashes, begin };
  }

  it.each([
    [0, 999, 8, 1],
    [0, 1000, 8, undefined],
    [0, 0, 9, undefined],
    [2, 29_999, 8, 3],
    [2, 30_000, 8, undefined],
  ])(
    'after %i crashes, %i ms of uptime and %i of 9 records handled, the stored crash count is %s',
    async (before, ms, offset, after) => {
      const metadata = { crashes: before, strikes: { 7: 1, 9: 1 } };
      const { clock, crashes, begin } = open(metadata);
      await begin(1);
      await begin(1);
      clock.advance(ms);
      crashes.advance(offset);
      expect(metadata).toEqual({ crashes: after, strikes: { 9: 1 } });
    },
  );

  it('does not reset the crash count while the offset has not advanced', async () => {
    const metadata = {};
    const { clock, crashes, begin } = open(metadata);
    crashes.advance(0);
    await begin(1);
    clock.advance(5000);
    crashes.advance(0);
    expect(metadata).toEqual({ crashes: 1 });
  });

  it('writes no crash marker when there is no backlog', async () => {
    const { save, begin } = open({});
    await begin(0);
    expect(save).not.toHaveBeenCalled();
  });

  it('waits at most 30 s for other handlers to finish before it is retried', async () => {
    const metadata = { strikes: { 5: 1 } };
    const { clock, crashes } = open(metadata);
    const { signal } = new AbortController();
    void crashes.watch(3, signal, never);
    const startedAt = crashes.watch(5, signal, async () => clock.now());
    await clock.run(31_000);
    expect([await startedAt, metadata.strikes]).toEqual([30_000, { 3: 1 }]);
  });
});

it.each([
  ['a commit', true],
  ['only a seek', false],
])("with `from: 'end'` and %s, a consumer reads an uncommitted partition from the start: %s", async (_, commits) => {
  const { world, stream, seen, consume, caughtUp } = await numberStream(9, 9, 2);
  const info = await world.end(stream.status());
  const offset = info.bounds[0]!.end;
  const progress = JSON.stringify({ token: '0', offset, isCopy: false, seek: null });
  if (commits) await world.end(world.store.put(`stream/${info.id}/positions/g/0`, progress));
  else await world.end(world.engine.groups.seek(info, 'g', new Map([[0, offset]])));
  consume(undefined, { from: 'end' });
  await caughtUp();
  expect(seen).toHaveLength(commits ? 9 - offset : 0);
});

it('a consumer keeps persisting the records that finish ahead of a failing record', async () => {
  const { world, stream, consume, append } = await numberStream(3, 9);
  consume((n) => n === 0 && Promise.reject(new Error('down')));
  await world.run(3000);
  await append(3, 6);
  await world.run(3000);
  const { id } = await world.end(stream.status());
  const stored = await world.end(world.store.get(`stream/${id}/positions/g/0`));
  expect(JSON.parse(stored!.text)).toMatchObject({ passed: { offset: 5, open: [0] } });
});

it('a record whose dead letter was written before a crash gets no second one, however late the next owner comes', async () => {
  const { world, group, consume, caughtUp } = await numberStream(1, 1);
  const fail = () => Promise.reject(new Error('a bug'));
  const join: GroupEngine['join'] = (stream, name, member, options) =>
    world.engine.groups.join(
      stream,
      name,
      { ...member, run: (held) => member.run({ ...held, commit: async () => {} }) },
      options,
    );
  const first = consume(fail, { maxAttempts: 1 }, { groups: overlay(world.engine.groups, { join }) });
  await world.run(1000);
  await world.end(first.close());
  await world.run(300_000);
  consume(fail, { maxAttempts: 1 });
  await caughtUp();
  expect(world.reports).toHaveLength(2);
  expect(await world.end(group.deadLetters())).toHaveLength(1);
});

it('a consumer with an explicit `maxAttempts` does not count a `RetryLaterError` as an attempt', async () => {
  const { world, group, consume } = await numberStream(1, 1);
  consume(() => Promise.reject(new RetryLaterError({ delayMs: 10 })), { maxAttempts: 2, backoffMs: 10 });
  await world.run(1000);
  expect(await world.end(group.deadLetters())).toEqual([]);
});

it('a projection with `concurrency: 1` lets other keys overtake a record that is always postponed', async () => {
  const { world, stream } = await numberStream(2, 2);
  const seen: number[] = [];
  const handle = ({ data }: { data: number }) =>
    data === 0 ? Promise.reject(new RetryLaterError({ delayMs: 10 })) : seen.push(data);
  await world.end(new Projection(stream, 'p').run(1, handle, { concurrency: 1, backoffMs: 10 }));
  await world.run(1000);
  expect(seen).toEqual([1]);
});

it.each([false, true])('a drained consumer resumes unless it was closed meanwhile (closed: %s)', async (isClosed) => {
  const { world, append } = await numberStream(0, 1);
  const [streams, handler] = [world.open(), vi.fn()];
  const consumer = streams.stream('s').consume('g', handler);
  const work = workOf([streams.engine]).find(({ kind }) => kind === 'handlers')!;
  await world.end(work.drain());
  if (isClosed) await world.end(consumer.close());
  await append(0, 1);
  work.resume!();
  await world.run(1000);
  expect(handler).toHaveBeenCalledTimes(isClosed ? 0 : 1);
});

it('a consumer closes cleanly after `replayDead` has failed', async () => {
  const { world, consume } = await numberStream(0, 1);
  const consumer = consume();
  const caller = new AbortController();
  const replay = consumer.replayDead({ signal: caller.signal });
  caller.abort();
  await expect(world.end(replay)).rejects.toBe(caller.signal.reason);
  await world.end(consumer.close());
  expect(consumer.status().state).toBe('closed');
});

describe('resuming a consumer', () => {
  async function start() {
    const { world } = await numberStream(0, 1);
    const join = vi.spyOn(world.engine.groups, 'join');
    const streams = world.open();
    const consumer = streams.stream('s').consume('g', () => {});
    await world.run(10);
    const consumers = () => workOf([streams.engine]).filter(({ kind }) => kind === 'handlers');
    return { world, join, consumer, consumers, work: consumers()[0]! };
  }

  it('does not join the group again if the consumer was not drained', async () => {
    const { world, join, work } = await start();
    work.resume!();
    await world.run(10);
    expect(join).toHaveBeenCalledOnce();
  });

  it('changes its state from `draining` back to `consuming`', async () => {
    const { world, consumer, work } = await start();
    await world.end(work.drain());
    expect(consumer.status().state).toBe('draining');
    work.resume!();
    expect(consumer.status().state).toBe('consuming');
  });

  it('leaves no registration behind after `close`', async () => {
    const { world, consumer, consumers, work } = await start();
    await world.end(work.drain());
    work.resume!();
    await world.end(consumer.close());
    expect(consumers()).toHaveLength(0);
  });
});

it('closing a consumer waits for the handler of a replayed dead letter', async () => {
  const { world, consume, caughtUp, seen } = await numberStream(1, 1);
  const handler = vi.fn(() => world.sleep(3000)).mockRejectedValueOnce(new Error('a bug'));
  const consumer = consume(handler, { maxAttempts: 1 });
  await caughtUp();
  void Promise.allSettled([consumer.replayDead()]);
  await world.run(1000);
  await world.end(consumer.close());
  expect(seen).toEqual([0]);
});

it.each([
  [false, 4100],
  [true, 1100],
])('with `maxStuckMs: 3000` and database %s, a stuck record is retried after %i ms', async (hasDatabase, ms) => {
  const { world, stream, options } = await setUpLedger();
  const starts: number[] = [];
  const limits = { timeoutMs: 100, maxStuckMs: 3000, backoffMs: 1 };
  stream.consume('g', () => starts.push(world.clock.now()) === 1 && never(), {
    ...limits,
    ...(hasDatabase ? options : {}),
  });
  await world.run(5000);
  expect(starts[1]! - starts[0]!).toBeCloseTo(ms, -3);
});

it.each([false, true])('the crash limit does not apply to ordinary failures (database: %s)', async (hasDatabase) => {
  const { world, stream, group, options, caughtUp } = await setUpLedger();
  const handle = ({ data }: { data: number }) => data === 0 && Promise.reject(new Error('a bug'));
  stream.consume('g', handle, { backoffMs: 1, maxBackoffMs: 1, ...(hasDatabase ? options : {}) });
  await caughtUp();
  expect(await world.end(group.deadLetters())).toMatchObject([{ attempts: 150 }]);
});

it('the search for a record that crashes its process ends after 30 s, even if the offset is unchanged', async () => {
  const { clock } = new World();
  const crashes = new CrashDetector(
    { clock, lastSuspectAttempt: Promise.resolve() } as never,
    { crashes: 2 },
    async () => {},
  );
  crashes.advance(0);
  await crashes.begin({ records: [{ time: 0 }], end: 9 } as never);
  expect(crashes.isSuspect(5)).toBe(true);
  clock.advance(30_000);
  crashes.advance(0);
  expect(crashes.isSuspect(5)).toBe(false);
});

it('a consumer updates its stored unfinished records when the oldest of them succeeds', async () => {
  const { world, stream, consume } = await numberStream(3, 3);
  consume((n, signal) => n < 2 && world.sleep(n === 0 ? 3000 : Infinity, signal), { drainMs: 0 });
  await world.run(6000);
  const { id } = await world.end(stream.status());
  const stored = await world.end(world.store.get(`stream/${id}/positions/g/0`));
  expect(JSON.parse(stored!.text)).toMatchObject({ offset: 1, passed: { offset: 2, open: [1] } });
});

it.each([
  ['before', false],
  ['after', true],
])('a replay applies a record once if an outage began %s its dead letter was stored', async (_, isStored) => {
  const { world, options, start, caughtUp, rows } = await setUpLedger();
  let calls = 0;
  const streams = world.open({
    async append(stream, appends) {
      if (++calls === 1) return world.engine.append(stream, appends);
      if (isStored) await world.engine.append(stream, appends);
      throw new Error('the connection is lost');
    },
  });
  streams.stream('s').consume('g', () => Promise.reject(new Error('bug')), { ...options, maxAttempts: 1 });
  await world.run(10);
  await world.end(streams.close());
  await world.run(3_600_000);
  const consumer = start();
  await caughtUp();
  await world.end(consumer.replayDead());
  expect(rows()).toEqual([2, 0, 1]);
});

describe('the search for the dead letters of an earlier owner', () => {
  const fail = () => Promise.reject(new Error('a bug'));

  /** Dead-letters all records without a commit, and lets the deduplication window expire. */
  async function crashAfterLetters(count: number) {
    const all = await numberStream(count, 1);
    const { world, consume } = all;
    const join: GroupEngine['join'] = (stream, name, member, options) =>
      world.engine.groups.join(
        stream,
        name,
        { ...member, run: (held) => member.run({ ...held, commit: async () => {} }) },
        options,
      );
    const first = consume(fail, { maxAttempts: 1 }, { groups: overlay(world.engine.groups, { join }) });
    await world.run(1000);
    await world.end(first.close());
    await world.run(300_000);
    return all;
  }

  it('finds the letters of all uncommitted records', async () => {
    const { world, group, consume, caughtUp } = await crashAfterLetters(3);
    consume(fail, { maxAttempts: 1 });
    await caughtUp();
    expect(await world.end(group.deadLetters())).toHaveLength(3);
  });

  it('is skipped if the consumer may not read them', async () => {
    const { world, consume, offset } = await crashAfterLetters(1);
    const read: StreamEngine['read'] = (stream, partition, from) =>
      stream.name === 's'
        ? world.engine.read(stream, partition, from)
        : Promise.reject(new QuorateError('unauthorized', 'denied'));
    consume(fail, { maxAttempts: 1 }, { read });
    await world.run(60_000);
    expect(await offset()).toBe(1);
  });
});
