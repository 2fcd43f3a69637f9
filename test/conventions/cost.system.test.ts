/**
 * Counts the work that stores and streams cause on their servers. Idle cost has a limit, and the cost of an operation
 * does not grow with the history. With `TEST_BUDGET=thorough`, the history has 100,000 operations.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sleepInBackground } from '../../src/core/waiting/index.ts';
import { Mutex, type CoordinationStore } from '../../src/entries/coordination.ts';
import { systemClock, type Clock } from '../../src/entries/core.ts';
import type { Stream } from '../../src/entries/stream.ts';
import { WatchRecorder } from '../../src/tools/testing/conformance/store-fixture.ts';
import { budget, isThorough } from '../support/budget.ts';
import { costOfOne, fastClock, growthOf, idleCost, type Meter } from '../support/cost.ts';
import { isInstalled } from '../support/servers/installed.ts';
import { until } from '../support/until.ts';
import * as engines from './cost/engines.ts';

interface Row {
  readonly name: string;
  readonly needs?: Parameters<typeof isInstalled>[0];
  readonly start: () => Promise<engines.MeteredEngine>;
  /** The most requests per second of a store with 20 idle watches. */
  readonly store?: number;
  /** The most requests per second of an idle consumer. Kafka's client has its own timers, which no clock speeds up. */
  readonly streams?: number | 'unmeasured';
  /** Whether the engine shows which keys have changed, so that writes elsewhere do not make a watch list again. */
  readonly isNotified?: true;
  /** Whether an open snapshot makes the server keep old versions of rows. */
  readonly hasSnapshots?: true;
  /** Whether each commit of the store updates one row, whose old versions a snapshot keeps: a known limit. */
  readonly hasHotRow?: true;
}

const onPostgres = (through: Parameters<typeof engines.postgres>[0]) =>
  ({ needs: 'postgres', start: () => engines.postgres(through), hasSnapshots: true }) as const;

const ROWS: readonly Row[] = [
  { name: 'PostgreSQL', ...onPostgres('url'), store: 1, streams: 10, isNotified: true },
  { name: 'PostgreSQL behind PgBouncer', ...onPostgres('pooler'), store: 1, streams: 10 },
  { name: "PostgreSQL on the user's pool", ...onPostgres('pool'), store: 1 },
  { name: 'the SQL engines on PostgreSQL', ...onPostgres('sql'), store: 4, streams: 10, hasHotRow: true },
  { name: 'MariaDB', needs: 'mariadb', start: engines.mariadb, store: 8, streams: 20, hasSnapshots: true },
  { name: 'SQLite', start: engines.sqlite, store: 4, streams: 12 },
  { name: 'Redis', needs: 'redis', start: engines.redis, store: 1, streams: 2, isNotified: true },
  { name: 'NATS', needs: 'nats', start: engines.nats, store: 1, streams: 5 },
  { name: 'etcd', needs: 'etcd', start: engines.etcd, store: 1, isNotified: true },
  { name: 'Consul', needs: 'consul', start: engines.consul, store: 1 },
  { name: 'ZooKeeper', needs: 'zookeeper', start: engines.zookeeper, store: 1, isNotified: true },
  { name: 'Kafka', needs: 'kafka', start: engines.kafka, streams: 'unmeasured' },
  // The 20 watches renew their requests together every 30 s, and that burst can fall within the 20 s that are measured.
  { name: 'the embedded engines', start: engines.embedded, store: 1.5, streams: 5 },
];

const SHORT_HISTORY = 2000;
const HISTORY = budget(SHORT_HISTORY, 100_000);
const TIMEOUT_MS = 1_200_000;
const log = (): void => {};

/** Runs `count` operations, 50 at a time. */
async function repeat(count: number, operation: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await operation(next++);
  };
  await Promise.all(Array.from({ length: 50 }, work));
}

/** Measures an operation first, and after each step. Expects no count to double. */
async function expectSteadyCost(
  meter: Meter,
  operation: () => Promise<unknown>,
  steps: Readonly<Record<string, () => Promise<unknown>>>,
): Promise<void> {
  const first = await costOfOne(meter, operation);
  expect(first.requests).toBeGreaterThan(0);
  for (const [name, step] of Object.entries(steps)) {
    await step();
    const later = await costOfOne(meter, operation);
    expect.soft(growthOf(first, later), name).toEqual([]);
  }
}

let names = 0;

const takeFreeLock = (store: CoordinationStore, name = `lock-${names++}`): Promise<void> =>
  new Mutex(store, name, { unsafe: true, ttlMs: 600_000 }).run(() => {});

const newRecord = () => ({ key: `key-${names++ % 1000}`, data: 1 });
const append = (stream: Stream<number>) => stream.append(newRecord());

/** Appends a record, and reads it. */
async function appendAndRead(stream: Stream<number>): Promise<void> {
  const { end } = await stream.status();
  await append(stream);
  expect(await Array.fromAsync(stream.read({ from: end, follow: false }))).toHaveLength(1);
}

for (const row of ROWS)
  describe.runIf(row.needs === undefined || isInstalled(row.needs))(row.name, { timeout: TIMEOUT_MS }, () => {
    let engine: engines.MeteredEngine;
    beforeAll(async () => void (engine = await row.start()), 60_000);
    afterAll(() => engine.stop());

    async function openStore(clock: Clock = systemClock): Promise<CoordinationStore> {
      const store = await engine.store!({ clock, callTimeoutMs: TIMEOUT_MS, log });
      onTestFinished(() => store.close());
      return store;
    }

    async function openStream(name: string, clock: Clock = systemClock, partitions = 4): Promise<Stream<number>> {
      const streams = await engine.streams!({ clock, timeoutMs: TIMEOUT_MS, log });
      onTestFinished(() => streams.close());
      return streams.stream<number>(name, { partitions });
    }

    /** Runs a test's steps beside an old snapshot. */
    async function holdSnapshot(): Promise<void> {
      const end = await engine.holdSnapshot!();
      onTestFinished(async () => void (await end()));
    }

    /** Opens a store with 20 watches, and resolves with its clock. */
    async function startWatches(): Promise<Clock> {
      const store = await openStore(fastClock());
      const watches = Array.from({ length: 20 }, (_, index) => new WatchRecorder(store.watch(`quiet/${index}/`)));
      await until(async () => watches.every(({ events }) => events.length > 0));
      await sleepInBackground(store.clock, 5000);
      return store.clock;
    }

    describe.runIf(row.store !== undefined)('a store', () => {
      it('takes a lock at the same cost after a history, with much kept, and after refused calls', async () => {
        const store = await openStore();
        await expectSteadyCost(engine.meter, () => takeFreeLock(store, 'cart'), {
          async history() {
            await repeat(HISTORY / 2, (index) => takeFreeLock(store, index % 50 === 0 ? 'cart' : undefined));
            if (isThorough) await engine.vacuum?.(); // until then, PostgreSQL reads the deleted tickets of this lock
          },
          kept: () => repeat(HISTORY / 2, (index) => store.put(`kept/${index % 100}/${index}`, 'value')),
          refused: () => repeat(200, () => store.put('kept/0/0', '', { ifRevision: 0n }).catch(() => {})),
        });
      });

      it('stays within its idle cost', async () => {
        const { requests } = await idleCost(engine.meter, await startWatches());
        expect(requests).toBeLessThanOrEqual(row.store! * 1.25);
      });

      it.runIf(row.isNotified)('does not list its watches again for writes of other keys', async () => {
        const writer = await openStore();
        const clock = await startWatches();
        const write = () => writer.put('elsewhere', '').then(() => sleepInBackground(clock, 1000));
        const { requests } = await costOfOne(engine.meter, write, 5);
        expect(requests).toBeLessThan(10);
      });

      it.runIf(row.hasSnapshots)('takes a lock at the same cost beside an old snapshot', async () => {
        const store = await openStore();
        await holdSnapshot();
        const writes = (row.hasHotRow ? SHORT_HISTORY : HISTORY) + 2000;
        await expectSteadyCost(engine.meter, () => takeFreeLock(store), {
          snapshot: () => repeat(writes, (index) => store.put(`during/${index}`, '')),
        });
      });
    });

    describe.runIf(row.streams !== undefined)('a stream', () => {
      it('appends and reads at the same cost after a history, and after refused calls', async () => {
        const stream = await openStream('history');
        const refused = await openStream('history', systemClock, 5);
        await append(stream);
        await expectSteadyCost(engine.meter, () => appendAndRead(stream), {
          history: () => repeat(HISTORY, () => append(stream)),
          refused: () => repeat(50, () => append(refused).catch(() => {})),
        });
      });

      it.runIf(row.streams !== 'unmeasured')('stays within its idle cost, with a consumer', async () => {
        const clock = fastClock();
        const stream = await openStream('idle', clock);
        await append(stream);
        await stream.consume('mail', () => {}, { ttlMs: 600_000 }).group.untilCaughtUp();
        const { requests } = await idleCost(engine.meter, clock);
        expect(requests).toBeLessThanOrEqual(Number(row.streams) * 1.25);
      });

      it.runIf(row.hasSnapshots)('appends and reads at the same cost beside an old snapshot', async () => {
        const stream = await openStream('snapshot');
        await append(stream);
        await holdSnapshot();
        // The cost must not grow with the records. On PostgreSQL it grows with the commits, which is a known limit.
        const batch = () => Array.from({ length: HISTORY / SHORT_HISTORY }, newRecord);
        await expectSteadyCost(engine.meter, () => appendAndRead(stream), {
          snapshot: () => repeat(SHORT_HISTORY, () => stream.append(batch())),
        });
      });
    });
  });
