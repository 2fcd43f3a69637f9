import { describe, expect, it, onTestFinished } from 'vitest';
import { line, numberedLines } from '../../support/log-cluster.ts';
import { errorLike, startAsynchronous, type Setup } from './node-cluster.ts';

/** Starts a cluster in which `a` has acknowledged two lines that its successor `b` lacks. `a` is still partitioned. */
async function diverged(setup: Setup = {}, beforeCut?: (started: Started) => Promise<unknown>) {
  const started = await startAsynchronous(setup);
  const { scene, cluster } = started;
  await scene.write('a', 'kept');
  await scene.untilHas('b', ['kept']);
  await beforeCut?.(started);
  const { term: epoch, lastIndex } = scene.node('a').status();
  scene.cut('a');
  await scene.write('a', 'lost 1', 'lost 2');
  await scene.untilLeads('b', ['b']);
  await scene.write('b', 'new');
  scene.errors.length = 0;
  const reported = (): unknown[] => scene.errors.filter((error) => (error as { code?: string }).code !== 'timeout');
  return { scene, cluster, reported, range: { epoch, from: lastIndex + 1, to: lastIndex + 2 } };
}
type Started = Awaited<ReturnType<typeof startAsynchronous>>;

/**
 * Heals `a` and blocks the next restore of its state machine. Resolves during that restore, with a function that
 * unblocks it.
 */
async function holdRewind({ scene, cluster }: Started): Promise<() => void> {
  const { notebook } = cluster.get('a');
  const restore = notebook.restore.bind(notebook);
  let release: (() => void) | undefined;
  notebook.restore = (chunks) => new Promise<void>((resolve) => (release = resolve)).then(() => restore(chunks));
  scene.heal('a');
  await cluster.until('the rewind', () => release !== undefined);
  onTestFinished(release!);
  return release!;
}

describe('an asynchronous primary', () => {
  it('acknowledges a command only once the command is on its own disk', async () => {
    const { scene, cluster } = await startAsynchronous();
    scene.cut('a');
    let release!: () => void;
    cluster.get('a').journal.beforeAppend = () => new Promise((resolve) => (release = resolve));
    const answer = scene.node('a').propose(line('one'));
    await cluster.run(20);
    expect(scene.lines('a')).toEqual([]);
    release();
    expect(await cluster.settled(answer)).toBe('1: one');
  });

  it('stays at most `maxUncommittedBytes` ahead of an in-sync backup', async () => {
    const { scene, cluster } = await startAsynchronous({ maxUncommittedBytes: 1000 });
    scene.cut('a');
    const error = await cluster.failure(scene.write('a', ...numberedLines(20, 'x'.repeat(100))));
    expect(error).toMatchObject({ code: 'overloaded' });
    expect(scene.lines('a').join('').length).toBeLessThanOrEqual(1000);
    scene.heal('a');
    await cluster.settled(scene.node('a').drained());
    await scene.write('a', 'more');
  });

  it('stops acknowledging when it reaches neither backup nor store', async () => {
    const { scene, cluster } = await startAsynchronous();
    scene.cut('a');
    await cluster.run(2 * 100 + 100 + 100); // two election timeouts plus maxLagMs, checked once per election timeout
    expect(await cluster.failure(scene.write('a', 'one'))).toMatchObject({ code: 'not-leader' });
  });

  it('cannot be succeeded by a backup that has dropped out of the in-sync set', async () => {
    const { scene, cluster } = await startAsynchronous();
    await cluster.stop('b');
    await scene.write('a', 'one');
    await scene.untilLeads('a', ['a']);
    await cluster.stop('a');
    await cluster.start('b');
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(errorLike('not-promoted', 'not in sync'));
  });

  it('loses no writes on stop()', async () => {
    const { scene, cluster } = await startAsynchronous();
    const answers = Promise.all(numberedLines(20).map((text) => scene.node('a').propose(line(text))));
    await cluster.settled(scene.node('a').stop());
    expect(await answers).toHaveLength(20);
    await scene.untilHas('b', numberedLines(20));
    expect(scene.errors).toEqual([]);
  });

  it('loses no writes and keeps its state on transferLeadership()', async () => {
    const { scene, cluster } = await startAsynchronous();
    const promotions = scene.collectEvents('b', 'promoted');
    await scene.write('a', 'one');
    await cluster.settled(scene.node('a').transferLeadership());
    await scene.write('b', 'two');
    await scene.untilHas('a', ['one', 'two']);
    expect([cluster.get('a').notebook.restored, scene.errors, promotions.length]).toEqual([0, [], 1]);
  });

  it.each([true, false])(
    'reports an entry that is too large for a backup (`tooLarge` listener: %s)',
    async (listens) => {
      const { scene, cluster } = await startAsynchronous();
      const heard = listens ? scene.collectEvents('a', 'tooLarge') : [];
      await cluster.stop('b');
      await scene.write('a', 'x'.repeat(20_000));
      cluster.maxMessageBytes.set('b', 10_000);
      await cluster.start('b', { maxAppendBytes: 1000, snapshotChunkBytes: 1000 });
      await cluster.until('news', () => heard.length + scene.errors.length > 0);
      expect([heard, scene.errors]).toMatchObject(listens ? [[{ member: 'b' }], []] : [[], [{ code: 'too-large' }]]);
    },
  );
});

describe('a former primary whose commands were lost', () => {
  it('emits `lost` while its state still has the commands, then rolls back', async () => {
    const { scene, range } = await diverged();
    const heard: unknown[] = [];
    scene.node('a').on('lost', (lost) => heard.push(lost, [...scene.lines('a')]));
    scene.heal('a');
    await scene.untilHas('a', ['kept', 'new']);
    await scene.untilLeads('b', ['a', 'b']);
    expect(heard).toEqual([range, ['kept', 'lost 1', 'lost 2']]);
  });

  it('reports `writes-lost` to onError when there is no `lost` listener', async () => {
    const { scene, range, reported } = await diverged();
    scene.heal('a');
    await scene.untilHas('a', ['kept', 'new']);
    expect(reported()).toMatchObject([
      errorLike('writes-lost', `${range.from} to ${range.to} of epoch ${range.epoch}`),
    ]);
  });

  it('emits the lost range after a restart', async () => {
    const { scene, cluster, range } = await diverged();
    await cluster.stop('a');
    scene.heal('a');
    await cluster.start('a');
    const heard = scene.collectEvents('a', 'lost');
    await scene.untilHas('a', ['kept', 'new']);
    expect(heard).toEqual([range]);
  });

  it("emits the lost range even if it crashes after installing its successor's snapshot", async () => {
    const { scene, cluster, range } = await diverged({ trailingEntries: 0 });
    await cluster.run(100); // until then, b retains the log for a
    await cluster.settled(scene.node('b').snapshot());
    const [early, installed] = [scene.collectEvents('a', 'lost'), scene.collectEvents('a', 'installed')];
    cluster.rejoin('a'); // still without the store, which records where the epoch ended
    await cluster.until('the snapshot', () => installed.length > 0);
    await cluster.stop('a');
    await cluster.start('a');
    const heard = scene.collectEvents('a', 'lost');
    scene.heal('a');
    await cluster.run(1000);
    expect([early, heard]).toEqual([[], [range]]);
  });

  it('rolls back to its own snapshot', async () => {
    const { scene, cluster } = await diverged({}, ({ scene, cluster }) => cluster.settled(scene.node('a').snapshot()));
    const { notebook } = cluster.get('a');
    notebook.batches.length = 0;
    scene.heal('a');
    await scene.untilHas('a', ['kept', 'new']);
    expect([notebook.restored, notebook.batches.flat()]).toEqual([1, ['new']]);
  });

  it('installs the snapshot of a successor with a compacted log, even at a lower index', async () => {
    const { scene, cluster } = await startAsynchronous({ trailingEntries: 0 });
    const heard = scene.collectEvents('a', 'lost');
    scene.cut('a');
    await scene.write('a', ...numberedLines(10, 'lost'));
    await scene.untilLeads('b', ['b']);
    await scene.write('b', 'new');
    await cluster.run(100); // until then, b retains the log for a
    const installed = scene.collectEvents('a', 'installed');
    await cluster.settled(scene.node('b').snapshot());
    scene.heal('a');
    await scene.write('b', 'newer');
    await scene.untilHas('a', ['new', 'newer']);
    await cluster.until('the range', () => heard.length > 0);
    expect([heard, installed]).toEqual([[{ epoch: 2, from: 3, to: 12 }], [4]]);
  });

  it('leaves the lost commands out of a snapshot requested before the rollback', async () => {
    const { scene, cluster } = await diverged();
    const snapshot = scene.node('a').snapshot();
    await cluster.run(10);
    scene.heal('a');
    await cluster.settled(snapshot);
    await cluster.stop('a');
    await cluster.start('a');
    await scene.untilHas('a', ['kept', 'new']);
  });

  it('waits for a pending `apply` call before rolling back', async () => {
    const { scene, cluster } = await startAsynchronous();
    const { notebook } = cluster.get('a');
    let release!: () => void;
    notebook.beforeApply = () => new Promise((resolve) => (release = resolve));
    scene.cut('a');
    const first = scene.node('a').propose(line('lost 1'));
    await cluster.run(5);
    const answers = Promise.allSettled([first, scene.node('a').propose(line('lost 2'))]);
    await scene.untilLeads('b', ['b']);
    await scene.write('b', 'new');
    const heard = scene.collectEvents('a', 'lost');
    scene.heal('a');
    await cluster.until('the range', () => heard.length > 0);
    await cluster.run(20);
    expect(notebook.restored).toBe(0);
    notebook.beforeApply = null;
    release();
    await scene.untilHas('a', ['new']);
    expect((await cluster.settled(answers))[1]).toMatchObject({
      reason: { code: 'proposal-lost', outcome: 'unknown' },
    });
  });

  it('keeps its listeners, and can be the primary again', async () => {
    const { scene, cluster } = await diverged();
    const promotions = scene.collectEvents('a', 'promoted');
    scene.heal('a');
    await scene.untilLeads('b', ['a', 'b']);
    await scene.untilHas('a', ['kept', 'new']);
    await cluster.stop('b');
    await scene.untilLeads('a', ['a']);
    await scene.write('a', 'again');
    expect([scene.lines('a'), promotions.length]).toEqual([['kept', 'new', 'again'], 1]);
  });

  it("resolves ready() once it has applied the new primary's log", async () => {
    const { scene, cluster } = await diverged();
    const ready = scene.node('a').ready();
    scene.heal('a');
    await cluster.settled(ready);
    expect(scene.lines('a')).toEqual(['kept', 'new']);
  });
});

describe('a former primary that is rolling back', () => {
  it('makes calls wait, but honours their signals and timeouts', async () => {
    const started = await diverged();
    const { scene, cluster } = started;
    const release = await holdRewind(started);
    const node = scene.node('a');
    await expect(node.propose(line('x'), { signal: AbortSignal.abort('stop') })).rejects.toBe('stop');
    expect(await cluster.failure(node.ready({ timeoutMs: 50 }))).toMatchObject(errorLike('not-ready', 'restor'));
    const proposal = node.propose(line('x'));
    release();
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'not-leader' });
  });

  it.each(['close', 'stop'] as const)(
    'waits for the state machine on %s(), and applies nothing afterwards',
    async (end) => {
      const started = await diverged();
      const { scene, cluster } = started;
      const release = await holdRewind(started);
      const ending = scene.node('a')[end]();
      release();
      await cluster.settled(ending);
      await scene.write('b', 'later');
      await cluster.run(50);
      expect(scene.lines('a')).not.toContain('later');
      await expect(scene.node('a').propose(line('x'))).rejects.toMatchObject({ code: 'closed' });
    },
  );

  it("fails if the state machine's restore() throws", async () => {
    const { scene, cluster } = await diverged();
    const [failures, broken] = [scene.collectEvents('a', 'failed'), new Error('broken')];
    cluster.get('a').notebook.restore = () => Promise.reject(broken);
    scene.heal('a');
    await cluster.until('the failure', () => failures.length > 0);
    expect([failures, scene.node('a').status().problems]).toMatchObject([[broken], [{ reason: 'failed' }]]);
    await expect(scene.node('a').propose(line('x'))).rejects.toMatchObject({ code: 'node-failed', cause: broken });
  });
});

it('an asynchronous node emits `failed` when its journal fails', async () => {
  const { scene, cluster } = await startAsynchronous();
  const failures = scene.collectEvents('a', 'failed');
  cluster.get('a').journal.beforeAppend = () => Promise.reject(new Error('broken'));
  await cluster.failure(scene.write('a', 'one'));
  expect(failures).toHaveLength(1);
});

it('an asynchronous node honours the target of transferLeadership() and promote({ force })', async () => {
  const { scene, cluster } = await startAsynchronous({ ids: ['a', 'b', 'c'] });
  expect(await cluster.settled(scene.node('a').transferLeadership('c'))).toBe('c');
  expect(await cluster.settled(scene.node('b').promote({ force: true }))).toBe(4);
});
