import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Claim, JobEngine } from '../../../src/entries/jobs.js';
import { memoryJobs } from '../../../src/entries/jobs/embedded.js';
import { sqlJobs } from '../../../src/entries/jobs/sql.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { idsOf, JobFixture, numbers, type ClaimedTestJob } from '../../../src/tools/testing/conformance/job-fixture.js';
import { ModelEngine } from './model-engine.js';
import { sqliteAt } from './sql/bench.js';

describe.each<[string, (clock: VirtualClock) => JobEngine]>([
  ['the model', (clock) => new ModelEngine(clock)],
  ['the embedded engine', (clock) => memoryJobs({ clock }).engine],
  ['SQLite', (clock) => sqlJobs({ database: sqliteAt(clock) }).engine],
])('exact timing on %s', (name, open) => {
  let clock: VirtualClock;
  let bench: JobFixture;
  beforeEach(() => {
    clock = new VirtualClock(0, 1.8e12 + 123);
    const engine = open(clock);
    bench = new JobFixture(engine, engine, 'q', { clock, timeoutMs: 0 });
    return () => engine.close();
  });

  /** Asserts that job `id` starts after exactly `ms`, and that earlier claims report the remaining time. */
  async function startsIn(ms: number, id: string, claim: Partial<Claim> = {}): Promise<ClaimedTestJob> {
    expect(await bench.claim(claim)).toEqual({ jobs: [], nextInMs: ms });
    clock.advance(ms - 1);
    expect(await bench.claim(claim)).toEqual({ jobs: [], nextInMs: 1 });
    clock.advance(1);
    return bench.claimNext(id, claim);
  }

  it('starts delayed jobs exactly when due, regardless of priority and key', async () => {
    await bench.add(
      { id: 'c', delayMs: 1013, priority: 2 },
      { id: 'a', delayMs: 37, key: 'k' },
      { id: 'b', runAt: clock.wall() + 411, priority: -2 },
    );
    await startsIn(37, 'a');
    await startsIn(411 - 37, 'b');
    await startsIn(1013 - 411, 'c');
  });

  it('counts the delay of each retry from its failure', async () => {
    await bench.add('a');
    let job = await bench.claimNext('a');
    for (const delayMs of [71, 13, 997]) {
      clock.advance(29);
      await bench.settle(job, { type: 'retry', delayMs });
      job = await startsIn(delayMs, 'a');
      expect(job.runAt).toBe(clock.wall());
    }
  });

  it('restarts a lease at each claim, renewal and repeated claim', async () => {
    await bench.add('a');
    await bench.claimNext('a', { ttlMs: 101 });
    const second = await startsIn(101, 'a', { ttlMs: 307 });
    clock.advance(53);
    await bench.settle(second, { type: 'renew', ttlMs: 509 });
    const third = await startsIn(509, 'a', { ttlMs: 211 });
    clock.advance(53);
    await bench.claim({ id: third.claim, isRepeat: true, ttlMs: 211 });
    expect(await startsIn(211, 'a')).toMatchObject({ attempts: 4, wasLost: true });
  });

  it("returns only a claim's own jobs when that claim is repeated", async () => {
    const held = [];
    for (const id of ['a', 'b', 'c']) held.push(await bench.add(id).then(() => bench.claimNext(id)));
    for (const { id, claim } of held)
      expect(idsOf((await bench.claim({ id: claim, isRepeat: true })).jobs)).toEqual([id]);
  });

  describe.each(['rate', 'keyRate'])('with a %s limit', (name) => {
    it('refills at sub-millisecond precision, and caps bursts at one window', async () => {
      const limits = { keyConcurrency: 99, [name]: { limit: 7, windowMs: 10 } };
      await bench.add(...numbers(40).map((id) => ({ id, key: 'k' })));
      let started = 0;
      for (let ms = 0; ms <= 27; ms += 3, clock.advance(3)) {
        started += (await bench.claim({ limits })).jobs.length;
        expect(started, `after ${ms} ms`).toBe(7 + Math.floor((7 * ms) / 10));
      }
      clock.advance(500);
      expect((await bench.claim({ limits })).jobs).toHaveLength(7);
    });

    it('applies the limit to attempts after a lost lease', async () => {
      const claim = { ttlMs: 5, limits: { [name]: { limit: 1, windowMs: 103 } } };
      await bench.add({ id: 'a', key: 'k' });
      await bench.claimNext('a', claim);
      for (const attempts of [2, 3]) {
        clock.advance(5);
        expect(await startsIn(98, 'a', claim)).toMatchObject({ attempts });
      }
    });
  });

  it('reports how many swept jobs were cancelled', async () => {
    const onCancelled = vi.fn();
    await bench.add('a');
    await bench.finish(await bench.claimOnly(['a']), 'dead');
    await bench.add('b');
    await bench.engine.cancel?.('q', ['b'], 'dead');
    await bench.engine.sweep('q', { state: 'dead', maxAgeMs: 0, maxCount: 0 }, { onCancelled });
    expect(onCancelled.mock.calls).toEqual(name === 'the model' ? [] : [[1]]);
  });

  it.each(['done', 'dead'] as const)('sweeps %s jobs by the time since they finished', async (state) => {
    await bench.add('a', 'b', 'c');
    for (const job of await bench.claimOnly(['c', 'a', 'b'])) {
      clock.advance(1009);
      await bench.finish([job], state);
    }
    const sweep = (maxAgeMs: number, maxCount: number) => bench.engine.sweep('q', { state, maxAgeMs, maxCount });
    expect([await sweep(2019, 3), await sweep(1008, 2)]).toEqual([0, 2]);
    expect(await bench.engine.states('q', ['a', 'b', 'c'])).toEqual([null, state, null]);
  });
});
