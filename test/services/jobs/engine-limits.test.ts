import { beforeEach, describe, expect, it } from 'vitest';
import type { JobEngine } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { idsOf, JobFixture, numberedIds } from '../../../src/tools/testing/conformance/job-fixture.ts';
import { sqliteAt } from './sql/fixtures.ts';

/** Three of these exceed the response size limit. */
const LARGE = 'x'.repeat(700_000);

describe.each<[string, (clock: VirtualClock) => JobEngine]>([
  ['the embedded engine', (clock) => memoryJobs({ clock }).engine],
  ['SQLite', (clock) => sqlJobs({ database: sqliteAt(clock) }).engine],
])('%s', (_, open) => {
  let clock: VirtualClock;
  let fixture: JobFixture;
  beforeEach(() => {
    clock = new VirtualClock(0, 1.8e12);
    const engine = open(clock);
    fixture = new JobFixture(engine, engine, 'q', { clock, timeoutMs: 0 });
    return () => engine.close();
  });
  const claimIds = async (claim: Parameters<JobFixture['claim']>[0] = {}) =>
    idsOf((await fixture.claim(claim)).jobs).join('');

  it('stops adding jobs to a `list` or `claim` response once the size limit is exceeded', async () => {
    await fixture.add(...numberedIds(3).map((id) => ({ id, input: LARGE })), '3', '4');
    expect((await fixture.pages('waiting', 9)).map((page) => idsOf(page).join(''))).toEqual(['012', '34']);
    expect([await claimIds(), await claimIds()]).toEqual(['012', '34']);
  });

  it('paginates large child outcomes, and returns none for a missing parent', async () => {
    await fixture.add({ id: 'p', children: { group: 'g', jobs: fixture.jobs(...numberedIds(4)) } });
    for (const job of await fixture.take(4))
      await fixture.settle(job, { type: 'done', outcome: job.id === '3' ? 'last' : LARGE });
    expect((await fixture.engine.childOutcomes('q', 'p', 0)).length).toBe(3);
    expect(await fixture.engine.childOutcomes('q', 'p', 3)).toEqual([{ state: 'done', outcome: 'last' }]);
    expect(await fixture.engine.childOutcomes('q', 'missing', 0)).toEqual([]);
  });

  it('claims only the free `concurrency` slots, even when keys allow more jobs', async () => {
    const limits = { concurrency: 3, keyConcurrency: 9 };
    await fixture.add(...numberedIds(7).map((id) => ({ id, key: `${Number(id) % 2}` })));
    await claimIds({ limits, maxJobs: 1 });
    expect(await claimIds({ limits })).toHaveLength(2);
  });

  it("starts a key's next job according to its priority, and not before it is due", async () => {
    await fixture.add(
      { id: 'a', key: 'k' },
      'b',
      { id: 'c', key: 'k', priority: 5 },
      { id: 'd', key: 'k', delayMs: 9 },
    );
    expect(await claimIds({ limits: { keyConcurrency: 9 } })).toBe('acb');
  });

  it("unblocks a key's waiting jobs when `keyConcurrency` is raised", async () => {
    await fixture.add(...numberedIds(4).map((id) => ({ id, key: 'k' })));
    expect([await claimIds(), await claimIds(), await claimIds({ limits: { keyConcurrency: 3 } })]).toEqual([
      '0',
      '',
      '12',
    ]);
  });

  it('reclaims at most `maxJobs` jobs with expired leases', async () => {
    await fixture.add('a', 'b', 'c');
    await claimIds({ ttlMs: 5 });
    clock.advance(5);
    expect([await claimIds({ maxJobs: 2 }), await claimIds()]).toEqual(['ab', 'c']);
  });

  it('returns the shortest wait as `nextInMs` when jobs with expired leases are rate limited', async () => {
    const claim = { ttlMs: 5, limits: { keyRate: { limit: 1, windowMs: 100 } } };
    for (const id of ['a', 'b', 'c']) {
      await fixture.add({ id, key: id });
      await claimIds(claim);
      clock.advance(10);
    }
    expect(await fixture.claim(claim)).toEqual({ jobs: [], nextInMs: 70 });
  });

  it('starts nothing for a repeated claim in a paused queue', async () => {
    await fixture.add('a');
    await fixture.engine.setPaused('q', true);
    expect(await claimIds({ isRepeat: true })).toBe('');
  });

  it("wakes each parent's queue when its child finishes", async () => {
    const woken = new Set<string>();
    for (const id of ['a', 'b', 'c']) {
      await fixture.add({ id, queue: id, children: { group: id, jobs: fixture.jobs(id) } });
      fixture.engine.watch(id, 'ready', () => void woken.add(id));
    }
    const children = await fixture.take(3);
    await clock.run(0);
    woken.clear();
    await fixture.finish(children);
    await clock.run(0);
    expect(woken).toEqual(new Set(['a', 'b', 'c']));
  });

  describe('after `keyConcurrency` is lowered', () => {
    /** Starts three jobs of each key, with leases of 5 ms. */
    async function startThree(...keys: string[]) {
      await fixture.add(...keys.flatMap((key) => numberedIds(3).map((n) => ({ id: key + n, key }))));
      return fixture.take(3 * keys.length, { ttlMs: 5, limits: { keyConcurrency: 3 } });
    }

    it('reclaims up to the new limit of each key as soon as the leases expire', async () => {
      await startThree('j', 'k');
      clock.advance(5);
      const { jobs } = await fixture.claim({ limits: { keyConcurrency: 2 } });
      expect(jobs.map(({ key }) => key).sort()).toEqual([...'jjkk']);
    });

    it('does not count a job in backoff as running', async () => {
      for (const job of await startThree('k'))
        await fixture.settle(job, { type: 'retry', delayMs: job.id === 'k2' ? 0 : 9000 });
      expect(await claimIds()).toBe('k2');
    });

    it.each(['retry', 'renew'] as const)(
      'asks for another claim in 500 ms if jobs exceed the limit after a %s',
      async (type) => {
        const settlement = { type, delayMs: 0, ttlMs: 1 };
        for (const job of await startThree('k')) await fixture.settle(job, settlement);
        clock.advance(10);
        await claimIds();
        expect(await fixture.claim()).toEqual({ jobs: [], nextInMs: 500 });
      },
    );
  });

  it('delays a ready job again if it is replaced within its `maxDelayMs`', async () => {
    await fixture.add({ id: 'a', key: 'k' });
    clock.advance(10);
    const [job] = fixture.jobs({ id: 'b', key: 'k', delayMs: 100 });
    await fixture.engine.upsert!('q', [{ ...job!, ifWaiting: 'replace', maxDelayMs: 70 }]);
    expect(await fixture.claim()).toEqual({ jobs: [], nextInMs: 60 });
  });

  it('reports neither failed jobs nor retained jobs as cancelled in a sweep', async () => {
    await fixture.add(...'abcde');
    await fixture.finish(await fixture.take(1), 'dead');
    for (const id of 'bcde') await clock.run(1).then(() => fixture.engine.cancel!('q', [id], 'dead'));
    let cancelled = 0;
    const rule = { state: 'dead', maxAgeMs: 9000, maxCount: 2 } as const;
    const removed = await fixture.engine.sweep('q', rule, { onCancelled: (count) => void (cancelled += count) });
    expect([removed, cancelled]).toEqual([3, 2]);
  });
});
