import { beforeEach, describe, expect, it } from 'vitest';
import type { JobEngine, NewJob } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { JobFixture } from '../../../src/tools/testing/conformance/job-fixture.ts';
import { sqliteAt } from './sql/fixtures.ts';

describe.each<[string, (clock: VirtualClock) => JobEngine]>([
  ['the embedded engine', (clock) => memoryJobs({ clock }).engine],
  ['SQLite', (clock) => sqlJobs({ database: sqliteAt(clock) }).engine],
])('retrying a dead child on %s', (_, open) => {
  let fixture: JobFixture;
  beforeEach(() => {
    const clock = new VirtualClock(0, 1.8e12);
    const engine = open(clock);
    fixture = new JobFixture(engine, engine, 'q', { clock, timeoutMs: 0 });
    return () => engine.close();
  });

  /** Adds `parent` with a successful `sibling` and a dead `child`. */
  async function addFamily(key: NewJob['key'] = null, childKey = key) {
    await fixture.add({
      id: 'parent',
      key,
      children: { group: 'g', jobs: fixture.jobs('sibling', { id: 'child', key: childKey }) },
    });
    const [sibling, child] = await fixture.claimOnly(['sibling', 'child']);
    await fixture.settle(sibling!, { type: 'done', outcome: 'good' });
    await fixture.settle(child!, { type: 'dead', outcome: 'bad' });
  }
  const retryChild = () => fixture.engine.retry('q', ['child']);
  const outcomes = async () => (await fixture.engine.childOutcomes('q', 'parent', 0)).map(({ outcome }) => outcome);

  it.each(['running', 'done'] as const)('leaves a %s parent and its child outcomes unchanged', async (state) => {
    await addFamily();
    const parent = await fixture.claimNext('parent');
    if (state === 'done') await fixture.finish([parent]);
    await retryChild();
    expect(await fixture.engine.get('q', 'parent')).toMatchObject({ state, runAt: parent.runAt });
    expect(await outcomes()).toEqual(['good', 'bad']);
  });

  it('does not deadlock with a parent that holds their key between attempts', async () => {
    await addFamily('k');
    await fixture.settle(await fixture.claimNext('parent'), { type: 'retry', delayMs: 0 });
    await retryChild();
    for (const id of ['parent', 'child']) await fixture.finish(await fixture.claimOnly([id]));
    expect(await fixture.engine.counts('q')).toMatchObject({ done: 3 });
  });

  it("delays the next attempt of a parent without a key, and replaces only that child's outcome", async () => {
    await addFamily();
    await fixture.settle(await fixture.claimNext('parent'), { type: 'retry', delayMs: 0 });
    await retryChild();
    const [child] = await fixture.claimOnly(['child']);
    await fixture.settle(child!, { type: 'done', outcome: 'fixed' });
    await fixture.claimNext('parent');
    expect(await outcomes()).toEqual(['good', 'fixed']);
  });

  it('runs the parent before later jobs with the same key if the child has a different key', async () => {
    await addFamily('k', 'other');
    await fixture.add({ id: 'later', key: 'k' });
    await retryChild();
    await fixture.finish(await fixture.claimOnly(['child']));
    expect((await fixture.claim()).jobs).toMatchObject([{ id: 'parent' }]);
  });

  it('makes a failed parent with a key wait for the child when it is retried too', async () => {
    await addFamily('k', 'other');
    await fixture.finish([await fixture.claimNext('parent')], 'dead');
    await retryChild();
    await fixture.engine.retry('q', ['parent']);
    await fixture.finish(await fixture.claimOnly(['child']));
    expect((await fixture.claim()).jobs).toMatchObject([{ id: 'parent' }]);
  });

  it('does not revive a cancelled parent with the same key', async () => {
    await addFamily('k');
    await fixture.engine.cancel!('q', ['parent'], 'dead');
    await retryChild();
    expect(await fixture.engine.states('q', ['parent', 'child'])).toEqual(['dead', 'waiting']);
  });

  it("does not block a new job that has reused its parent's id", async () => {
    await addFamily();
    await fixture.engine.remove('q', ['parent']);
    await fixture.add('parent');
    await retryChild();
    expect((await fixture.claim()).jobs).toHaveLength(2);
  });

  it("keeps its sibling's outcome when another parent's child is retried in the same call", async () => {
    await addFamily();
    await fixture.add({ id: 'aunt', children: { group: 'h', jobs: fixture.jobs('cousin') } });
    await fixture.engine.cancel!('q', ['cousin'], 'dead');
    await fixture.engine.retry('q', ['child', 'cousin']);
    for (const job of await fixture.claimOnly(['child', 'cousin']))
      await fixture.settle(job, { type: 'done', outcome: 'fixed' });
    expect(await outcomes()).toEqual(['good', 'fixed']);
  });

  it('does not block the grandparent if the parent is done', async () => {
    const jobs = fixture.jobs({ id: 'parent', children: { group: 'g', jobs: fixture.jobs('child') } });
    await fixture.add({ id: 'root', children: { group: 'h', jobs } });
    await fixture.finish([await fixture.claimNext('child')], 'dead');
    await fixture.finish([await fixture.claimNext('parent')]);
    await retryChild();
    expect((await fixture.claim()).jobs).toMatchObject([{ id: 'root' }, { id: 'child' }]);
  });

  it('starts the child at once if it was cancelled during its backoff', async () => {
    await fixture.add({ id: 'parent', children: { group: 'g', jobs: fixture.jobs('child') } });
    await fixture.settle(await fixture.claimNext('child'), { type: 'retry', delayMs: 9000 });
    await fixture.engine.cancel!('q', ['child'], 'dead');
    await retryChild();
    expect((await fixture.claim()).jobs).toMatchObject([{ id: 'child' }]);
  });
});
