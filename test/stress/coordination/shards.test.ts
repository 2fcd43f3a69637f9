import { createStore, unavailableError, type StoreEngine } from 'quorate/coordination';
import { openShards, type Shards, type ShardsOptions } from 'quorate/shards';
import { describe, expect, it } from 'vitest';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { clientOf } from '../../services/coordination/owners.ts';
import { budget } from '../../support/budget.ts';
import { CALL_DURATIONS, Traffic } from '../traffic/harness.ts';

const SHARE = 5;

/** Processes that share `SHARE` shards each, through a store that is 5 ms away. */
class Fleet extends Traffic {
  readonly members: { readonly shards: Shards; readonly crash: () => void }[] = [];
  readonly #engine = new MemoryEngine(this.clock);
  readonly #size: number;
  isStoreDown = false;
  /** How much longer the store keeps sessions, as etcd does when it restarts. */
  sessionGraceMs = 0;

  constructor(size: number) {
    super();
    this.#size = size;
  }

  get counts(): number[] {
    return this.members.map(({ shards }) => shards.status().owned.length);
  }

  /** Starts `count` processes at once, and lets them run for a second. */
  async start(count: number, options: Partial<ShardsOptions> = {}): Promise<void> {
    const opening = Array.from({ length: count }, async () => {
      let isDead = false;
      const engine = this.#connect(() => isDead);
      const store = createStore(engine, { random: this.random, onError() {} });
      const shards = await openShards(store, { name: 'rooms', count: SHARE * this.#size, ...options });
      this.members.push({ shards, crash: () => void (isDead = true) });
    });
    await Promise.all([...opening, this.clock.run(1000)]);
  }

  #connect(isDead: () => boolean): StoreEngine {
    const engine = this.#engine;
    const send = async <Result>(call: () => Promise<Result>): Promise<Result> => {
      await this.delay(isDead() ? Infinity : 2 + this.random());
      if (this.isStoreDown) throw unavailableError('memory', 'it is down');
      return call().finally(() => this.delay(2.5));
    };
    return {
      ...clientOf(engine, this.clock),
      openSession: async (ttlMs) => {
        const { id, renew, end } = await send(() => engine.openSession(ttlMs + this.sessionGraceMs));
        return { id, ttlMs, renew: (signal) => send(() => renew(signal)), end: () => send(end) };
      },
      get: (key) => send(() => engine.get(key)),
      list: (prefix) => send(() => engine.list(prefix)),
      put: (key, value, conditions) => send(() => engine.put(key, value, conditions)),
      delete: (key, conditions) => send(() => engine.delete(key, conditions)),
      subscribe: (prefix, push) =>
        send(() => engine.subscribe(prefix, (change) => void (isDead() || this.clock.after(2.5, () => push(change))))),
    };
  }
}

describe.each(budget([2], [2, 4, 10]))('shards on %i processes', (size) => {
  const even = Array<number>(size).fill(SHARE);

  it.each(CALL_DURATIONS)('answer every call of %i ms while healthy', async (ms) => {
    const fleet = new Fleet(size);
    await fleet.start(size);
    const outcomes = await fleet.offer({ perSecond: 100, durationMs: 1000 }, async () => {
      const key = String(fleet.random());
      const { id } = await fleet.members[0]!.shards.ownerOf(key);
      await fleet.members.find(({ shards }) => shards.id === id)!.shards.runOwned(key, () => fleet.delay(ms));
    });
    await fleet.clock.run(ms);
    expect([outcomes.usefulShare, fleet.counts]).toEqual([1, even]);
  });

  it.each([{ id: 'd', address: 'd:1' }, { id: 'd' }, { address: 'd:1' }, { joinDelayMs: 3000 }])(
    'stay with the healthy processes during a crash loop with %j, and are balanced afterwards',
    async (options) => {
      const fleet = new Fleet(size);
      await fleet.start(size - 1);
      await fleet.start(1, options);
      await fleet.clock.run(5000);
      for (let starts = 0; starts < 20; starts++) {
        fleet.members.pop()!.crash();
        await fleet.start(1, options);
        expect(Math.min(...fleet.counts.slice(0, -1))).toBeGreaterThanOrEqual(SHARE);
      }
      await fleet.clock.run(16_000);
      expect(fleet.counts).toEqual(even);
    },
  );

  it('are balanced one TTL after the crash loop of a process without an id or address', async () => {
    const fleet = new Fleet(size);
    await fleet.start(size);
    for (let starts = 0; starts < 10; starts++) {
      fleet.members.pop()!.crash();
      await fleet.start(1);
    }
    await fleet.clock.run(16_000);
    expect(fleet.counts).toEqual(even);
  });

  it('move only as needed for balance when a joining process has the same id as a live process', async () => {
    const fleet = new Fleet(size);
    let starts = 0;
    const options = { id: 'twin', run: () => starts++ };
    await fleet.start(size - 1, options);
    starts = 0;
    await fleet.start(1, options);
    expect([starts, fleet.counts]).toEqual([SHARE, even]);
  });

  it.each([
    { joinDelayMs: 600_000, sessionGraceMs: 0 },
    { joinDelayMs: 0, sessionGraceMs: 30_000 },
  ])('are balanced 8 s after a store outage with %j', async ({ joinDelayMs, sessionGraceMs }) => {
    const fleet = new Fleet(size);
    fleet.sessionGraceMs = sessionGraceMs;
    await fleet.start(size, { joinDelayMs });
    fleet.isStoreDown = true;
    await fleet.clock.run(30_000);
    fleet.isStoreDown = false;
    await fleet.clock.run(8000);
    expect(fleet.counts).toEqual(even);
  });

  it.each([
    [100, 8000],
    [1000, 30_000],
    [10_000, budget(100_000, 600_000)],
  ])(
    'stay balanced after a fault in which every `run` callback fails within %i ms (fault duration: %i ms)',
    async (runMs, faultMs) => {
      const fleet = new Fleet(size);
      const run = async (): Promise<void> => {
        await fleet.delay(runMs * (0.5 + fleet.random() / 2));
        if (fleet.clock.now() < faultMs) throw new Error('the database is down');
      };
      await fleet.start(size, { run });
      await fleet.clock.run(faultMs);
      for (let samples = 0; samples < 60; samples++) {
        await fleet.clock.run(2000);
        expect(fleet.counts).toEqual(even);
      }
    },
  );

  it('move away from a process whose `run` callback keeps failing after the other processes have recovered', async () => {
    const fleet = new Fleet(size);
    const fail = () => Promise.reject(new Error('the database is down'));
    await fleet.start(size - 1, { run: () => fleet.clock.now() < 10_000 && fail() });
    await fleet.start(1, { run: fail });
    await fleet.clock.run(25_000);
    expect(fleet.counts.slice(0, -1).reduce((a, b) => a + b)).toBe(SHARE * size);
  });

  it.each([
    [127_000, 0],
    [600_000, SHARE],
  ])(
    'after three `run` calls that each failed after %i ms, the failing process owns %i shards',
    async (runMs, count) => {
      const fleet = new Fleet(size);
      await fleet.start(size - 1);
      await fleet.start(1, { run: () => fleet.delay(runMs).then(() => Promise.reject(new Error('timed out'))) });
      await fleet.clock.run(3 * runMs + 10_000);
      expect(fleet.counts.at(-1)).toBe(count);
    },
  );

  it.each([0, 1000])(
    'move only once when a deploy replaces two processes at a time, stopping them %i ms apart',
    async (gapMs) => {
      const fleet = new Fleet(size);
      let moves = 0;
      await fleet.start(size);
      for (let replaced = 0; replaced < size; replaced += 2) {
        await fleet.start(2, { joinDelayMs: 5000, run: () => moves++ });
        for (const ms of [gapMs, 1000]) {
          void fleet.members.shift()!.shards.close();
          await fleet.clock.run(ms);
        }
      }
      await fleet.clock.run(6000);
      expect([moves, fleet.counts]).toEqual([SHARE * size, even]);
    },
  );
});
