import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Claim, JobEngine } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import {
  idsOf,
  JobFixture,
  numberedIds,
  type ClaimedTestJob,
} from '../../../src/tools/testing/conformance/job-fixture.ts';
import { ModelEngine } from './model-engine.ts';
import { sqliteAt } from './sql/fixtures.ts';

describe.each<[string, (clock: VirtualClock) => JobEngine]>([
  ['the model', (clock) => new ModelEngine(clock)],
  ['the embedded engine', (clock) => memoryJobs({ clock }).engine],
  ['SQLite', (clock) => sqlJobs({ database: sqliteAt(clock) }).engine],
])('exact timing on %s', (name, open) => {
  let clock: VirtualClock;
  let fixture: JobFixture;
  beforeEach(() => {
    clock = new VirtualClock(0, 1.8e12 + 123);
    const engine = open(clock);
    fixture = new JobFixture(engine, engine, 'q', { clock, timeoutMs: 0 });
    return () => engine.close();
  });

  /** Asserts that job `id` starts after exactly `ms`, and that earlier claims report the remaining time. */
  async function expectStartIn(ms: number, id: string, claim: Partial<Claim> = {}): Promise<ClaimedTestJob> {
    expect(await fixture.claim(claim)).toEqual({ jobs: [], nextInMs: ms });
    clock.advance(ms - 1);
    expect(await fixture.claim(claim)).toEqual({ jobs: [], nextInMs: 1 });
    clock.advance(1);
    return fixture.claimNext(id, claim);
  }

  it('starts delayed jobs exactly when due, regardless of priority and key', async () => {
    await fixture.add(
      { id: 'c', delayMs: 1013, priority: 2 },
      { id: 'a', delayMs: 37, key: 'k' },
      { id: 'b', runAt: clock.wall() + 411, priority: -2 },
    );
    await expectStartIn(37, 'a');
    await expectStartIn(411 - 37, 'b');
    await expectStartIn(1013 - 411, 'c');
  });

  it('counts the delay of each retry from its failure', async () => {
    await fixture.add('a');
    let job = await fixture.claimNext('a');
    for (const delayMs of [71, 13, 997]) {
      clock.advance(29);
      await fixture.settle(job, { type: 'retry', delayMs });
      job = await expectStartIn(delayMs, 'a');
      expect(job.runAt).toBe(clock.wall());
    }
  });

  it('restarts a lease at each claim, renewal and repeated claim', async () => {
    await fixture.add('a');
    await fixture.claimNext('a', { ttlMs: 101 });
    const second = await expectStartIn(101, 'a', { ttlMs: 307 });
    clock.advance(53);
    await fixture.settle(second, { type: 'renew', ttlMs: 509 });
    const third = await expectStartIn(509, 'a', { ttlMs: 211 });
    clock.advance(53);
    await fixture.claim({ id: third.claim, isRepeat: true, ttlMs: 211 });
    expect(await expectStartIn(211, 'a')).toMatchObject({ attempts: 4, wasLost: true });
  });

  it("returns only a claim's own jobs when that claim is repeated", async () => {
    const held = [];
    for (const id of ['a', 'b', 'c']) held.push(await fixture.add(id).then(() => fixture.claimNext(id)));
    for (const { id, claim } of held)
      expect(idsOf((await fixture.claim({ id: claim, isRepeat: true })).jobs)).toEqual([id]);
  });

  describe.each(['rate', 'keyRate'])('with a %s limit', (name) => {
    it('refills at sub-millisecond precision, and caps bursts at one window', async () => {
      const limits = { keyConcurrency: 99, [name]: { limit: 7, windowMs: 10 } };
      await fixture.add(...numberedIds(40).map((id) => ({ id, key: 'k' })));
      let started = 0;
      for (let ms = 0; ms <= 27; ms += 3, clock.advance(3)) {
        started += (await fixture.claim({ limits })).jobs.length;
        expect(started, `after ${ms} ms`).toBe(7 + Math.floor((7 * ms) / 10));
      }
      clock.advance(500);
      expect((await fixture.claim({ limits })).jobs).toHaveLength(7);
    });

    it('applies the limit to attempts after a lost lease', async () => {
      const claim = { ttlMs: 5, limits: { [name]: { limit: 1, windowMs: 103 } } };
      await fixture.add({ id: 'a', key: 'k' });
      await fixture.claimNext('a', claim);
      for (const attempts of [2, 3]) {
        clock.advance(5);
        expect(await expectStartIn(98, 'a', claim)).toMatchObject({ attempts });
      }
    });
  });

  it('reports how many swept jobs were cancelled', async () => {
    const onCancelled = vi.fn();
    await fixture.add('a');
    await fixture.finish(await fixture.claimOnly(['a']), 'dead');
    await fixture.add('b');
    await fixture.engine.cancel?.('q', ['b'], 'dead');
    await fixture.engine.sweep('q', { state: 'dead', maxAgeMs: 0, maxCount: 0 }, { onCancelled });
    expect(onCancelled.mock.calls).toEqual(name === 'the model' ? [] : [[1]]);
  });

  it.each(['done', 'dead'] as const)('sweeps %s jobs by the time since they finished', async (state) => {
    await fixture.add('a', 'b', 'c');
    for (const job of await fixture.claimOnly(['c', 'a', 'b'])) {
      clock.advance(1009);
      await fixture.finish([job], state);
    }
    const sweep = (maxAgeMs: number, maxCount: number) => fixture.engine.sweep('q', { state, maxAgeMs, maxCount });
    expect([await sweep(2019, 3), await sweep(1008, 2)]).toEqual([0, 2]);
    expect(await fixture.engine.states('q', ['a', 'b', 'c'])).toEqual([null, state, null]);
  });
});
