// PostgreSQL serves most calls by one large statement, which restates the rules of the general path. SQLite always
// takes the general path. Both get the same random calls at the same virtual times, and must give the same answers.
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { seededRandom, systemClock, type Clock } from 'quorate/core';
import { postgresDatabase, type Database } from 'quorate/sql';
import { sqlStreams } from 'quorate/stream/sql';
import type { Settlement } from '../../src/services/jobs/engine.ts';
import { seedsFor } from '../support/budget.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { postgresUrl, startPostgres, type PostgresServer } from '../support/servers/postgres.ts';
import { jobFixtureOn, intercepted, sqliteAt } from '../services/jobs/sql/fixtures.ts';

type Choose = <const Value>(...values: Value[]) => Value;
/**
 * Makes random calls, and yields what it observes after each. A number is a time to wait, which the fast path may
 * shorten.
 */
type Workload = (database: Database, pick: Choose, name: string) => AsyncGenerator<unknown>;

/** The step at which jobs begin to have keys. Until then, a claim uses a simpler statement. */
const KEYS_FROM = 40;

const jobCalls: Workload = async function* (database, pick, name) {
  const bench = await jobFixtureOn(database, database, name);
  const { engine, queue } = bench;
  const tokens = new Map<string, number>();
  let held: { id: string; claim: string }[] = [];
  for (let step = 0; step < 120; step++) {
    // A delay or lease that ends sends a claim down the general path, so most steps start no short one.
    const isTimed = step % 20 > 12;
    const key = () => (step < KEYS_FROM ? null : pick(null, 'a', 'b', 'c', 'd'));
    const draft = (id: string) => ({
      id: id + step,
      key: key(),
      priority: pick(0, 0, 2, -1),
      delayMs: isTimed ? pick(0, 75) : 0,
    });
    const children = pick(0, 0, 0, 0, 0, 1) ? { group: `g${step}`, jobs: bench.jobs(`child${step}`) } : null;
    yield await bench.add({ ...draft('x'), children }, ...pick([], [], [draft('y')]));
    await engine.setPaused(queue, step % 17 === 9);
    if (step % 7 === 0 && held[0]) yield await engine.cancel!(queue, [held[0].id], pick('dead', 'removed'));
    const settlements = held
      .filter(() => pick(true, true, false))
      .map((job): Settlement => {
        const type = pick('done', 'done', 'done', 'done', 'dead', 'renew', 'retry');
        return {
          ...job,
          type,
          ttlMs: 900, // a worker never shortens its lease
          delayMs: isTimed ? 45 : 0,
          checkpoint: `${step}`,
          isUncounted: pick(false, true),
          keepsRunAt: !isTimed && step % 2 === 0,
        } as Settlement;
      });
    const limits = step % 11 === 0 ? { keyConcurrency: 2 } : {};
    const claim = {
      id: `c${step}`,
      isRepeat: step % 13 === 5,
      maxJobs: pick(1, 1, 2, 5),
      ttlMs: isTimed ? 55 : pick(300, 900),
      limits,
    };
    const { answers, claimed } = await engine.exchange!(queue, settlements, claim);
    held = held.filter((job) => !settlements.some(({ id, type }) => id === job.id && type !== 'renew'));
    for (const { id, key, token } of claimed!.jobs) {
      held = [...held.filter((job) => job.id !== id), { id, claim: claim.id }];
      expect(token, 'tokens rise along a key').toBeGreaterThan(tokens.get(key ?? id) ?? 0);
      tokens.set(key ?? id, token);
    }
    yield {
      step,
      answers,
      jobs: claimed!.jobs.map((job) => ({ ...job, queue: '', token: 0 })),
      counts: await engine.counts(queue),
    };
    // With keys, the general path asks for an extra claim that the fast one does not need.
    if (step < KEYS_FROM) yield claimed!.nextInMs ?? Infinity;
    // The original claim arrives after its retry.
    if (claim.isRepeat) yield (await engine.claim(queue, { ...claim, isRepeat: false })).jobs;
  }
};

const streamCalls = (versioned: boolean): Workload =>
  async function* (database, pick, name) {
    await using streams = sqlStreams({ database, prefix: name });
    const { engine } = streams;
    await streams.stream('s', { partitions: 3, versioned, maxBytes: versioned ? 6000 : 1e9 }).status();
    const [stream] = await streams.streams();
    for (let step = 0; step < 50; step++) {
      const appends = pick(['x'], ['x'], ['x', 'y', 'z']).map((id) => {
        const partition = pick(0, 1, 2);
        const record = {
          key: pick('a', 'b', `${step}`) + partition,
          data: pick('1', '"é😀"'),
          headers: { step: `${step}` },
        };
        const records = pick([1], [1, 2, 3]).map((n) => ({ ...record, id: `${id}${n}-${step - pick(0, 0, 0, 1)}` }));
        return { partition, records, expected: versioned ? pick(null, null, 0, 1) : null };
      });
      const answers = await engine.append(stream!, appends);
      yield [
        answers.map((answer) => ('refused' in answer ? answer.refused.code : answer)),
        await engine.bounds(stream!),
      ];
    }
    for (const partition of [0, 1, 2]) yield await engine.read(stream!, partition, 0);
  };

describe.runIf(isInstalled('postgres'))('the PostgreSQL fast path', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());

  function postgresAt(clock: Clock): Database {
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port) });
    onTestFinished(() => pool.end());
    const atClock = (text: string) =>
      text.replaceAll('statement_timestamp()', `'${new Date(clock.wall()).toISOString()}'::timestamptz`);
    return intercepted(postgresDatabase(pool), (_, send) => send(), atClock);
  }

  const workloads = { jobs: jobCalls, streams: streamCalls(false), events: streamCalls(true) };
  describe.each(Object.entries(workloads))('%s', (kind, workload) => {
    it.each(seedsFor(2, 20))(
      'returns the same results as the general path for random calls (seed %i)',
      async (seed) => {
        let turn = 0;
        // Records must keep their order in time when the server's clock is set back.
        const setBackMs = () => (kind !== 'jobs' && turn % 5 === 0 ? 50 : 0);
        const clock = { ...systemClock, wall: () => 1.8e12 + 10 * turn - setBackMs() };
        const start = (database: Database, random = seededRandom(seed)) =>
          workload(database, (...values) => values[Math.floor(random() * values.length)]!, `${kind}${seed}`);
        const fast = start(postgresAt(clock));
        for await (const expected of start(sqliteAt(clock))) {
          const found: unknown = (await fast.next()).value;
          if (typeof expected === 'number') expect(found).toBeLessThanOrEqual(expected);
          else expect(found).toEqual(expected);
          turn++;
        }
        await fast.next();
      },
    );
  });
});
