import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import type { StoreEngine } from '../../../src/entries/coordination.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { storeGroups, Streams, type StreamEngine, type StreamRecord } from '../../../src/entries/stream.ts';
import { createStore } from '../../../src/services/coordination/create-store.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { budget, seedsFor } from '../../support/budget.ts';
import { overlay } from '../../support/engine-world.ts';
import { SimulatedProcess } from '../coordination/simulated-process.ts';
import { drive } from '../jobs/drive.ts';
import { unavailable, never, range } from '../jobs/world.ts';
import { World } from './world.ts';

const [FAULT_PHASE_MS, TTL_MS, PARTITIONS] = [budget(5000, 12_000), 1000, 3];

/**
 * Processes that append, follow and consume in two groups, while they are killed, frozen and cut off, and requests are
 * lost or late.
 */
class Simulation {
  readonly world = new World();
  readonly faults: string[] = [];
  readonly acknowledged = new Map<string, string>();
  /** The ids of the records that the group `plain` has finished. */
  readonly finished = new Set<string>();
  readonly followed: StreamRecord[][] = [];
  readonly sqlite = new DatabaseSync(':memory:');
  readonly #database = sqliteDatabase(this.sqlite, { clock: this.world.clock });
  readonly #store = new MemoryEngine(this.world.clock);
  readonly #random: () => number;
  readonly #processes: SimulatedProcess[] = [];
  readonly #tokens = new Map<string, bigint>();
  #started = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.sqlite.exec('CREATE TABLE handled (n integer PRIMARY KEY AUTOINCREMENT, id text)');
  }

  get #isFaultPhase(): boolean {
    return this.world.clock.now() < FAULT_PHASE_MS;
  }

  async run(): Promise<void> {
    for (const at of range(3)) this.#start(at);
    while (this.#isFaultPhase) {
      await this.world.sleep(1500 * this.#random());
      const [at, dice] = [Math.floor(3 * this.#random()), this.#random()];
      const process = this.#processes[at]!;
      const later = this.world.sleep(3 * TTL_MS * this.#random());
      if (dice < 0.7) process.pause();
      else process.isCutOff = true;
      if (dice < 0.3) this.#start(at);
      else void later.then(() => (process.resume(), (process.isCutOff = false)));
    }
    await this.world.sleep(budget(3000, 10_000));
    const stream = this.world.open({ groups: storeGroups(createStore(this.#store)) }).stream('s');
    for (const group of ['plain', 'exact']) await stream.group(group).untilCaughtUp({ timeoutMs: 120_000 });
    await this.world.sleep(16_000); // for followers whose notification was lost, or whose last read must time out
  }

  #start(at: number): void {
    const clock = (this.#processes[at] = new SimulatedProcess(this.world.clock, 0.996 + 0.008 * this.#random()));
    const options = { clock, random: this.#random, onError: () => {} };
    const engine = overlay<StreamEngine>(this.world.engine, {
      ...this.#remote(clock, this.world.engine, 'open list append read bounds'),
      groups: storeGroups(createStore(this.#storeOf(clock), { random: this.#random, onError: () => {} })),
      watch: (stream, wake) =>
        this.world.engine.watch(stream, (which) => clock.isCutOff || clock.receive(() => wake(which))),
    });
    const stream = new Streams(engine, options).stream<string | null>('s', { partitions: PARTITIONS });
    const rules = { ttlMs: TTL_MS, drainMs: 300, backoffMs: 20, maxBackoffMs: 100, maxAttempts: Infinity };
    const mayFail = () => (this.#random() < 0.1 ? Promise.reject(new Error('by chance')) : null);
    stream.consume(
      'plain',
      async ({ id, data: before }) => {
        if (before !== null && !this.finished.has(before)) this.faults.push(`${id} began before ${before} had ended`);
        await sleepInBackground(clock, 150 * this.#random());
        await mayFail();
        this.finished.add(id);
      },
      rules,
    );
    stream.consume('exact', ({ id }, { query }) => query('INSERT INTO handled (id) VALUES (?)', [id]).then(mayFail), {
      ...rules,
      database: this.#database,
    });
    const followed: StreamRecord[] = [];
    this.followed[at] = followed;
    void (async () => {
      for await (const record of stream.read({ follow: true })) followed.push(record);
    })().catch((error: unknown) => this.faults.push(`a follower ended: ${String(error)}`));
    for (const key of range(2).map(() => `k${this.#started++}`))
      void (async () => {
        for (let n = 0; this.#isFaultPhase; n++) {
          const id = `${key}/${n}`;
          const { position } = await stream.append({ id, key, data: n === 0 ? null : `${key}/${n - 1}` });
          this.acknowledged.set(id, position);
          await sleepInBackground(clock, 400 * this.#random());
        }
      })().catch(() => {}); // a failed append stops this key's writer
  }

  #storeOf(clock: SimulatedProcess): StoreEngine {
    const store = this.#store;
    const put: StoreEngine['put'] = async (key, value, conditions) => {
      const revision = await store.put(key, value, conditions);
      if (key.includes('/positions/')) await this.#checkCommit(key, JSON.parse(value as string) as never);
      return revision;
    };
    return {
      ...{ name: 'memory', caps: { ...store.caps, guards: this.#started % 4 === 0 }, clock, close: async () => {} },
      ...(this.#remote(clock, overlay<StoreEngine>(store, { put }), 'get put delete list') as StoreEngine),
      openSession: async (ttlMs) => {
        const session = await this.#send(clock, () => store.openSession(ttlMs));
        return { ...session, ...this.#remote(clock, session, 'renew end') };
      },
      subscribe: (prefix, push, gap) =>
        this.#send(clock, () =>
          store.subscribe(prefix, (change) => clock.receive(() => (clock.isCutOff ? gap() : push(change)))),
        ),
    };
  }

  async #checkCommit(key: string, { token, offset }: { token: string; offset: number | null }): Promise<void> {
    if (BigInt(token) < (this.#tokens.get(key) ?? 0n)) this.faults.push(`a former owner has written ${key}`);
    this.#tokens.set(key, BigInt(token));
    if (!key.includes('/plain/')) return;
    const [stream] = await this.world.engine.list();
    const { records } = await this.world.engine.read(stream!, Number(key.at(-1)), 0);
    const open = records.find((record) => record.offset < (offset ?? 0) && !this.finished.has(record.id));
    if (open !== undefined) this.faults.push(`${open.id} was committed and not finished`);
  }

  #remote<Target extends object>(process: SimulatedProcess, target: Target, names: string): Partial<Target> {
    const methods = target as Record<string, (...values: unknown[]) => Promise<unknown>>;
    const remote =
      (name: string) =>
      (...values: unknown[]) =>
        this.#send(process, () => methods[name]!(...values));
    return Object.fromEntries(names.split(' ').map((name) => [name, remote(name)])) as Partial<Target>;
  }

  /**
   * Sends a request over a faulty network. The request or its response may be lost, or arrive long after the sender has
   * timed out.
   */
  async #send<Result>(process: SimulatedProcess, call: () => Promise<Result>): Promise<Result> {
    const dice = this.#isFaultPhase ? this.#random() : 1;
    const deliver = () => new Promise<void>((resolve) => process.receive(resolve));
    await this.world.sleep(10 * this.#random());
    if (dice < 0.02)
      void this.world
        .sleep(2 * TTL_MS * this.#random())
        .then(call)
        .catch(() => {});
    if (process.isCutOff || dice < 0.04) return deliver().then(() => Promise.reject(unavailable()));
    const result = await call().finally(deliver);
    if (dice < 0.06) throw unavailable();
    return dice < 0.062 ? never() : result;
  }
}

it.each(seedsFor(1, 20))('consumers receive all records in order under random faults (seed %i)', async (seed) => {
  const simulation = new Simulation(seed);
  const { world, acknowledged, finished, followed, faults, sqlite } = simulation;
  await drive(world.clock, simulation.run(), 20);
  const records = await world.end(Array.fromAsync(world.open().stream('s').read()));
  const byPartition = (all: readonly StreamRecord[]) =>
    range(PARTITIONS).map((n) =>
      all.filter(({ partition }) => partition === n).map(({ id, offset }) => `${id}@${offset}`),
    );
  const byId = new Map(records.map((record) => [record.id, record]));
  const exact = (sqlite.prepare('SELECT id FROM handled ORDER BY n').all() as { id: string }[]).map(({ id }) =>
    byId.get(id)!,
  );
  expect(faults).toEqual([]);
  expect([byId.size, finished.size]).toEqual([records.length, records.length]);
  expect(acknowledged.size).toBeGreaterThan(20);
  for (const [id, position] of acknowledged)
    expect(byId.get(id)!.offset).toBeLessThan(Number(position.split('.').at(-1)));
  for (const seen of [exact, ...followed]) expect(byPartition(seen)).toEqual(byPartition(records));
});
