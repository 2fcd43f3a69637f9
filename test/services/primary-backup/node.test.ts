import { describe, expect, it, vi } from 'vitest';
import { line, numberedLines } from '../../support/log-cluster.ts';
import { errorLike, startWithStaleSurvivor, startAsynchronous, startSynchronous } from './node-cluster.ts';

const THREE = ['a', 'b', 'c'];

describe('a primary that waits for all in-sync backups', () => {
  it("acknowledges a command only once it is on the backup's disk", async () => {
    const { scene, cluster } = await startSynchronous();
    let release!: () => void;
    cluster.get('b').journal.beforeAppend = () => new Promise((resolve) => (release = resolve));
    const answer = scene.node('a').propose(line('one'));
    await cluster.run(50);
    expect(scene.lines('a')).toEqual([]);
    release();
    expect(await cluster.settled(answer)).toBe('1: one');
  });

  it('drops a dead backup from the in-sync set, and adds it back once it has caught up', async () => {
    const { scene, cluster } = await startSynchronous();
    const sets = scene.collectEvents('a', 'inSync');
    await cluster.stop('b');
    await scene.write('a', 'one');
    expect(await scene.record()).toMatchObject({ primary: 'a', inSync: ['a'], copies: 1 });
    await cluster.start('b');
    await scene.untilLeads('a', ['a', 'b']);
    expect(sets).toEqual([['a'], ['a', 'b']]);
    expect(scene.node('b').status().storedIndex).toBe(scene.node('a').status().lastIndex);
  });

  it('acknowledges nothing alone with minInSync: 2, and resumes when the backup returns', async () => {
    const { scene, cluster } = await startSynchronous({ minInSync: 2, callTimeoutMs: 600 });
    await cluster.stop('b');
    expect(await cluster.failure(scene.write('a', 'one'))).toMatchObject({ outcome: 'unknown' });
    expect(await scene.record()).toMatchObject({ inSync: ['a', 'b'], copies: 2 });
    expect(scene.node('a').status().problems[0]).toMatchObject({
      remedy: expect.stringContaining('start b') as unknown,
    });
    await cluster.start('b');
    await scene.write((await cluster.leader()).id, 'two');
  });

  it('lists a slow backup under `problems` until it is back in sync', async () => {
    const { scene, cluster } = await startSynchronous({ stalledWriteMs: 10_000 });
    let release!: () => void;
    const slowWrite = new Promise<void>((resolve) => (release = resolve));
    cluster.get('b').journal.beforeAppend = () => slowWrite;
    await scene.write('a', 'one');
    expect(scene.node('a').status().problems).toMatchObject([
      { member: 'a', message: 'b is not in sync, and cannot take over' },
    ]);
    release();
    await scene.untilLeads('a', ['a', 'b']);
    expect(scene.node('a').status().problems).toEqual([]);
  });

  it('keeps its in-sync set when the caller mutates the arrays from status() and `inSync`', async () => {
    const { scene, cluster } = await startSynchronous({ ids: THREE });
    const empty = (members: readonly string[]): void => void (members as string[]).splice(0);
    scene.node('a').on('inSync', empty);
    await cluster.stop('c');
    await scene.write('a', 'one');
    empty(scene.node('a').status().inSync);
    expect(scene.node('a').status().inSync).toEqual(['a', 'b']);
  });

  it('survives the loss of two of three members', async () => {
    const { scene, cluster } = await startSynchronous({ ids: THREE });
    await scene.write('a', 'one');
    await cluster.stop('a');
    await cluster.stop('b');
    await scene.untilLeads('c', ['c']);
    expect(scene.lines('c')).toEqual(['one']);
  });
});

describe('a primary that waits for k backups', () => {
  it('does not wait for a dead backup, and keeps it in the in-sync set', async () => {
    const { scene, cluster } = await startSynchronous({ ids: THREE, acks: 1 });
    await cluster.stop('c');
    scene.link('a').fault = 'refused';
    await scene.write('a', 'one');
    scene.link('a').fault = null;
    await cluster.run(400);
    expect(scene.node('a').status()).toMatchObject({ role: 'leader', inSync: THREE, copies: 2 });
  });

  it('is succeeded by the backup that has every acknowledged command', async () => {
    const { scene, cluster } = await startSynchronous({ ids: THREE, acks: 1 });
    cluster.network.disconnect('a', 'b');
    await scene.write('a', 'one');
    await cluster.stop('a');
    expect((await cluster.leader()).id).toBe('c');
    await scene.untilHas('b', ['one']);
  });
});

it.each([
  [{ ids: ['a'] }, 0],
  [{}, 1],
  [{ minInSync: 2 }, 0],
  [{ ids: THREE }, 2],
  [{ ids: THREE, acks: 1 }, 1],
  [{ ids: THREE, acks: 2 }, 0],
])('status() with %o reports that %i members may fail', async (setup, mayFail) => {
  const { scene } = await startSynchronous(setup);
  expect(scene.node('a').status().mayFail).toBe(mayFail);
});

describe('a failover', () => {
  it('promotes the backup, which emits `promoted` with the new epoch and its start position', async () => {
    const { scene, cluster } = await startSynchronous();
    const promotions = scene.collectEvents('b', 'promoted');
    await scene.write('a', 'one');
    const { term, lastIndex } = scene.node('a').status();
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    await scene.write('b', 'two');
    expect(scene.lines('b')).toEqual(['one', 'two']);
    expect(promotions).toEqual([{ epoch: term + 1, after: { epoch: term, index: lastIndex } }]);
  });

  it('makes the former primary truncate its log and rejoin as a backup', async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    scene.cut('a');
    const proposal = scene.node('a').propose(line('never acknowledged'));
    proposal.catch(() => {});
    await scene.untilLeads('b', ['b']);
    await scene.write('b', 'two');
    scene.heal('a');
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'replaced', outcome: 'failed' });
    await scene.untilLeads('b', ['a', 'b']);
    await scene.untilHas('a', ['one', 'two']);
  });

  it('allows no stale read on a deposed primary that still believes it leads', async () => {
    const { scene, cluster } = await startSynchronous({ failover: 'manual' });
    scene.cut('a');
    await cluster.settled(scene.node('b').promote());
    await scene.write('b', 'one');
    expect(scene.node('a').status().role).toBe('leader');
    expect(await cluster.failure(scene.node('a').read())).toMatchObject({ code: 'not-leader' });
  });

  it('leaves exactly one primary when only the link between the two members is cut', async () => {
    const { scene, cluster } = await startSynchronous();
    cluster.isolate('a');
    await cluster.run(600);
    const { primary, inSync } = await scene.record();
    expect(['a', 'b'].filter((id) => scene.node(id).status().role === 'leader')).toEqual([primary]);
    expect(inSync).toEqual([primary]);
  });

  it("completes even if the store's response to the epoch claim is lost", async () => {
    const { scene, cluster } = await startSynchronous();
    await scene.write('a', 'one');
    await cluster.stop('a');
    scene.link('b').fault = 'answersLost';
    await cluster.until('a failed claim', () => scene.errors.length > 0);
    scene.link('b').fault = null;
    await scene.untilLeads('b', ['b']);
    expect(scene.lines('b')).toEqual(['one']);
  });

  it('sends a snapshot to a former primary that returns after the log was compacted', async () => {
    const { scene, cluster } = await startSynchronous({ snapshotEveryEntries: 5, trailingEntries: 0 });
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    await cluster.run(100); // until then, b retains the log for a
    await scene.write('b', ...numberedLines(12));
    const { notebook } = await cluster.start('a');
    await scene.untilLeads('b', ['a', 'b']);
    await scene.untilHas('a', numberedLines(12));
    expect(notebook.restored).toBe(1);
  });
});

describe('without the store', () => {
  it('a primary keeps serving while its backups respond, and reports the store outage once', async () => {
    const { scene, cluster } = await startSynchronous();
    scene.link('a').fault = 'refused';
    await cluster.run(500);
    await scene.write('a', 'one');
    await cluster.settled(scene.node('b').read());
    expect(scene.errors).toMatchObject([errorLike('unavailable')]);
    expect(scene.node('a').status().problems).toMatchObject([
      { reason: 'unreachable', message: 'a cannot use the key orders/primary of the store memory: the store is down' },
    ]);
    scene.link('a').fault = null;
    await cluster.run(20);
    expect(scene.node('a').status().problems).toEqual([]);
  });

  it('a primary whose backup dies acknowledges nothing, and resumes when the store returns', async () => {
    const { scene, cluster } = await startSynchronous({ callTimeoutMs: 600 });
    scene.link('a').fault = 'silent';
    await cluster.stop('b');
    expect(await cluster.failure(scene.write('a', 'one'))).toMatchObject({ outcome: 'unknown' });
    expect(scene.node('a').status().problems[0]).toMatchObject({ reason: 'no-leader' });
    scene.link('a').fault = null;
    await scene.untilLeads('a', ['a']);
    await scene.write('a', 'two');
  });

  it('a primary waits for a dead backup until it learns that the in-sync set has shrunk', async () => {
    const { scene, cluster } = await startSynchronous({ storeTimeoutMs: 100 });
    scene.link('a').fault = 'answersLost';
    await cluster.stop('b');
    const answer = scene.node('a').propose(line('one'));
    await cluster.run(150);
    expect([(await scene.record()).inSync, scene.lines('a')]).toEqual([['a'], []]);
    expect(await cluster.settled(answer)).toBe('1: one');
  });
});

describe('stop', () => {
  it('stopping a backup lets the primary continue without waiting for `maxLagMs`', async () => {
    const { scene, cluster } = await startSynchronous({ maxLagMs: 60_000 });
    await cluster.settled(scene.node('b').stop());
    await scene.write('a', 'one');
    expect(scene.node('a').status().inSync).toEqual(['a']);
  });

  it('stopping the primary transfers leadership, and the successor does not wait for `maxLagMs`', async () => {
    const { scene, cluster } = await startSynchronous({ maxLagMs: 60_000, failover: 'manual' });
    const answer = scene.node('a').propose(line('one'));
    await cluster.settled(scene.node('a').stop());
    expect(await answer).toBe('1: one');
    await scene.write('b', 'two');
    expect(scene.lines('b')).toEqual(['one', 'two']);
  });

  it('a rolling restart that waits for ready() always leaves a primary', async () => {
    const { scene, cluster } = await startSynchronous();
    const order = ['b', 'a', 'b', 'a'];
    for (const id of order) {
      await cluster.settled(scene.node(id).stop());
      await cluster.stop(id);
      await scene.write(cluster.others(id)[0]!, id);
      await cluster.settled((await cluster.start(id)).node.ready());
    }
    expect([scene.lines('a'), scene.lines('b')]).toEqual([order, order]);
  });

  it('the last member stops without a successor, and leads again after a restart', async () => {
    const { scene, cluster } = await startSynchronous();
    await cluster.settled(scene.node('b').stop());
    await scene.write('a', 'one');
    await cluster.settled(scene.node('a').stop());
    await cluster.stop('a');
    await cluster.start('a');
    await scene.untilLeads('a', ['a']);
    expect(scene.lines('a')).toEqual(['one']);
  });
});

describe('ready() on a restarted backup', () => {
  async function withBackupOut() {
    const { scene, cluster } = await startSynchronous();
    await cluster.settled(scene.node('b').stop());
    await cluster.stop('b');
    await scene.write('a', 'one');
    return { scene, cluster };
  }

  it('resolves when the backup can take over', async () => {
    const { scene, cluster } = await withBackupOut();
    await cluster.settled((await cluster.start('b')).node.ready());
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    expect(scene.lines('b')).toEqual(['one']);
  });

  it.each([
    [200, 200],
    [Infinity, 400],
  ])('with `timeoutMs: %d`, resolves after %d ms if the in-sync set cannot change', async (timeoutMs, ms) => {
    const { scene, cluster } = await withBackupOut();
    scene.link('a').fault = 'refused';
    const { node } = await cluster.start('b');
    const ready = vi.fn();
    void node.ready({ timeoutMs }).then(ready);
    await cluster.run(ms - 10);
    expect(ready).not.toHaveBeenCalled();
    await cluster.run(60);
    expect(ready).toHaveBeenCalled();
  });
});

describe('transferLeadership', () => {
  it('waits for a backup that has just returned to be in sync', async () => {
    const { scene, cluster } = await startSynchronous();
    await cluster.settled(scene.node('b').stop());
    await cluster.stop('b');
    await scene.write('a', 'one');
    await cluster.settled((await cluster.start('b')).node.ready({ timeoutMs: 40 }));
    expect(await cluster.settled(scene.node('a').transferLeadership('b'))).toBe('b');
  });

  it('fails with `no-successor` if the target responds but is not in sync', async () => {
    const { scene, cluster } = await startSynchronous();
    await cluster.stop('b');
    await scene.write('a', 'one');
    scene.link('a').fault = 'refused';
    await cluster.settled((await cluster.start('b')).node.ready());
    const error = await cluster.failure(scene.node('a').transferLeadership('b'));
    expect(error).toMatchObject(errorLike('no-successor', 'b is not in sync'));
  });
});

describe('changeMembers', () => {
  it('resolves when a new voter is in sync, so that it can take over at once', async () => {
    const { scene, cluster } = await startSynchronous({ ids: ['a'] });
    await scene.write('a', 'one');
    await scene.startBlank('b');
    await cluster.settled(scene.node('a').changeMembers({ type: 'add', member: { id: 'b', address: null } }));
    await cluster.stop('a');
    await scene.untilLeads('b', ['b']);
    expect(scene.lines('b')).toEqual(['one']);
  });

  it('refuses to leave fewer voters than acks needs', async () => {
    const { scene, cluster } = await startSynchronous({ acks: 1 });
    const error = await cluster.failure(scene.node('a').changeMembers({ type: 'remove', member: 'b' }));
    expect(error).toMatchObject(errorLike('no-live-majority', 'fewer than 2 voters.*add a member first'));
  });

  it('has an unknown outcome if a store outage keeps the new voter out of the in-sync set', async () => {
    const { scene, cluster } = await startSynchronous({ ids: ['a'], callTimeoutMs: 300 });
    await scene.startBlank('b');
    scene.link('a').fault = 'refused';
    const error = await cluster.failure(
      scene.node('a').changeMembers({ type: 'add', member: { id: 'b', address: null } }),
    );
    expect(error).toMatchObject({ code: 'timeout', outcome: 'unknown', cause: { code: 'unavailable' } });
  });
});

describe('promote', () => {
  it('with manual failover, a backup suggests promote() and takes over only when it is called', async () => {
    const { scene, cluster } = await startSynchronous({ failover: 'manual' });
    await scene.write('a', 'one');
    const { term } = scene.node('a').status();
    await cluster.stop('a');
    await cluster.run(500);
    expect(scene.node('b').status().problems[0]).toMatchObject({
      reason: 'no-leader',
      message: expect.stringContaining('the primary a is silent') as unknown,
      remedy: expect.stringContaining('promote() on b') as unknown,
    });
    expect(await cluster.settled(scene.node('b').promote())).toBe(term + 1);
    await scene.write('b', 'two');
    expect(scene.lines('b')).toEqual(['one', 'two']);
  });

  it('has an unknown outcome when the store times out, and succeeds on a retry', async () => {
    const { scene, cluster } = await startSynchronous({ failover: 'manual' });
    await cluster.stop('a');
    scene.link('b').fault = 'answersLost';
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject({
      ...errorLike('not-promoted', 'repair the store'),
      outcome: 'unknown',
      cause: { code: 'timeout' },
    });
    scene.link('b').fault = null;
    await cluster.settled(scene.node('b').promote());
    await scene.write('b', 'one');
  });

  it('is refused on an out-of-sync member, and names the member to start instead', async () => {
    const { scene, cluster } = await startWithStaleSurvivor();
    expect(scene.node('b').status().problems[0]).toMatchObject({
      reason: 'no-leader',
      message: expect.stringContaining('b is not in sync') as unknown,
      remedy: expect.stringContaining('start a') as unknown,
    });
    expect(await cluster.failure(scene.node('b').promote())).toMatchObject(
      errorLike('not-promoted', 'b is not in sync.*start a'),
    );
    await cluster.start('a');
    await scene.untilHas('b', ['one', 'two']);
  });

  it('makes a stale member the primary when forced, losing the writes that it lacks', async () => {
    const { scene, cluster } = await startWithStaleSurvivor();
    await cluster.settled(scene.node('b').promote({ force: true }));
    await scene.write('b', 'three');
    expect(scene.lines('b')).toEqual(['one', 'three']);
    expect(await scene.record()).toMatchObject({ primary: 'b', inSync: ['b'] });
  });
});

it('a primary reports that it has fewer copies than minInSync after a forced promotion', async () => {
  const { scene, cluster } = await startSynchronous({ minInSync: 2 });
  await cluster.stop('a');
  await cluster.settled(scene.node('b').promote({ force: true }));
  expect(scene.node('b').status().problems).toContainEqual(expect.objectContaining({ remedy: 'start or add backups' }));
});

it('a leadership transfer to an out-of-sync backup is refused even if another backup is in sync', async () => {
  const { scene, cluster } = await startSynchronous({ ids: THREE, stalledWriteMs: 10_000 });
  const disk = Promise.withResolvers<void>();
  cluster.get('c').journal.beforeAppend = () => disk.promise;
  await scene.write('a', 'one');
  const error = await cluster.failure(scene.node('a').transferLeadership('c'));
  disk.resolve();
  expect(error).toMatchObject(errorLike('no-successor', 'c is not in sync'));
});

it.each([startSynchronous, startAsynchronous])(
  'failback makes the preferred member the primary again: %$',
  async (start) => {
    const { scene, cluster } = await start({ failover: 'manual', failback: { to: 'a', afterMs: 500 } });
    await cluster.stop('a');
    await cluster.settled(scene.node('b').promote());
    await scene.write('b', 'one');
    await cluster.start('a');
    await cluster.run(450);
    await scene.write('b', 'two');
    await scene.untilLeads('a', ['a', 'b']);
    expect([scene.lines('a'), scene.errors]).toEqual([['one', 'two'], []]);
  },
);
