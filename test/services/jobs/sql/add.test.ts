import { describe, expect, it, onTestFinished } from 'vitest';
import type { NewJob } from '../../../../src/entries/jobs.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { claimOf, newJob } from '../embedded/job-builders.ts';
import { sqliteAt } from './fixtures.ts';

const NOW = 1.8e12;

/** Opens an engine that holds the job `moved`, with the given history from another engine. */
async function openWith(history: Partial<NonNullable<NewJob['history']>>, key: string | null = null) {
  const { engine } = sqlJobs({ database: sqliteAt(new VirtualClock(0, NOW)) });
  onTestFinished(() => engine.close());
  const empty = { finishedAt: null, progress: null, checkpoint: null, outcome: null, holdsKey: false };
  await engine.add([
    newJob('moved', { key, history: { ...empty, state: 'waiting', attempts: 1, token: 1, ...history } }),
  ]);
  return engine;
}

describe('a job that is moved into an SQL engine', () => {
  it('does not count toward `maxJobs` if it is dead', async () => {
    const engine = await openWith({ state: 'dead', finishedAt: NOW });
    expect(await engine.add([newJob('new', { maxJobs: 1 })])).toEqual([true]);
  });

  it('does not block its key if it is dead', async () => {
    const engine = await openWith({ state: 'dead', finishedAt: NOW }, 'k');
    await engine.add([newJob('new', { key: 'k' })]);
    expect((await engine.claim('q', claimOf('c', { maxJobs: 2 }))).jobs).toMatchObject([{ id: 'new' }]);
  });

  it('is retained from its original finish time if it is dead', async () => {
    const engine = await openWith({ state: 'dead', finishedAt: NOW - 5000 });
    const sweep = (maxAgeMs: number) => engine.sweep('q', { state: 'dead', maxAgeMs, maxCount: 9 });
    expect([await sweep(6000), await sweep(4000)]).toEqual([0, 1]);
  });

  it('gets increasing tokens even if its old token exceeds 32 bits', async () => {
    const engine = await openWith({ token: 2 ** 40 });
    const [first] = (await engine.claim('q', claimOf('c'))).jobs;
    await engine.settle('q', [{ id: 'moved', claim: 'c', type: 'retry', delayMs: 0 }]);
    const [second] = (await engine.claim('q', claimOf('d'))).jobs;
    expect(second!.token).toBeGreaterThan(first!.token);
  });

  it.each([
    [true, 1],
    [false, 0],
  ])('with `holdsKey: %s`, counts as %i started jobs of its key', async (holdsKey, started) => {
    const engine = await openWith({ holdsKey }, 'k');
    expect(await engine.listKey!('q', { key: 'k', after: null, limit: 9 })).toMatchObject({ started });
  });

  it('is reclaimed as lost, with its checkpoint and attempts, if it was running', async () => {
    const engine = await openWith({ state: 'running', attempts: 2, checkpoint: '7', holdsKey: true }, 'k');
    expect((await engine.claim('q', claimOf('c'))).jobs).toMatchObject([
      { wasLost: true, attempts: 3, checkpoint: '7' },
    ]);
  });

  it('continues from its old token if that is ahead of the clock', async () => {
    const engine = await openWith({ token: 900_000_000 });
    expect((await engine.claim('q', claimOf('c'))).jobs).toMatchObject([{ token: 900_000_001 }]);
  });
});
