import { describe, expect, it, onTestFinished } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { EmbeddedEngine } from '../../../../src/services/jobs/embedded/engine.ts';
import { MemoryAccess } from '../../../../src/services/jobs/embedded/memory.ts';
import { jobsState } from '../../../../src/services/jobs/embedded/state.ts';
import { claimOf, newJob } from './job-builders.ts';

/** Opens an engine that defers adds as a cluster member does, with two idle workers that never claim again. */
async function open() {
  const clock = new VirtualClock(0, 1.8e12);
  const access = Object.defineProperty(new MemoryAccess(jobsState(), clock), 'isImmediate', { value: false });
  const engine = new EmbeddedEngine(access, clock);
  onTestFinished(() => engine.close());
  for (const id of 'cd') {
    engine.watch('q', 'ready', () => {});
    await engine.claim('q', claimOf(id));
  }
  return { clock, engine };
}

describe("an add that waits for an idle worker's claim", () => {
  it('is sent even if the worker never claims', async () => {
    const { clock, engine } = await open();
    let added: unknown;
    void engine.add([newJob('a')]).then((result) => (added = result));
    await clock.run(10);
    expect(added).toEqual([true]);
  });

  it('is stored before later adds of its key', async () => {
    const { clock, engine } = await open();
    for (const id of 'abc') void engine.add([newJob(id, { key: 'k' })]);
    await clock.run(10);
    const { jobs } = await engine.listKey('q', { key: 'k', after: null, limit: 9 });
    expect(jobs.map(({ id }) => id)).toEqual(['a', 'b', 'c']);
  });

  it('is sent before the engine closes', async () => {
    const { clock, engine } = await open();
    const [added] = await Promise.all([engine.add([newJob('a')]), engine.close(), clock.run(10)]);
    expect(added).toEqual([true]);
  });
});
