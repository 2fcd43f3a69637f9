import { describe, expect, it, vi } from 'vitest';
import { Reporter } from '../../../src/core/report.ts';
import { RaftNode, type FollowerStatus, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { resolveFailback, runFailback } from '../../../src/raft/leader-log/node/failback.ts';
import { numberedLines, startLogCluster, write, type AnyNode, type Open } from '../../support/log-cluster.ts';

it.each<[string, Open<AnyNode, RaftNodeOptions<string>>]>([
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
])('on %s, the preferred member regains leadership after each restart', async (_, open) => {
  const onError = vi.fn();
  const cluster = await startLogCluster(open, { failback: { to: 'b', afterMs: 300 }, onError });
  await cluster.until('b leads', () => cluster.get('a').node.status().leader === 'b');
  for (const round of [1, 2]) {
    await write(cluster, await cluster.leader(), 'before');
    await cluster.stop('b');
    const other = await cluster.leader();
    await write(cluster, other, ...numberedLines(3));
    const { node, notebook } = await cluster.start('b');
    await cluster.run(290);
    expect(node.status().leader).toBe(other.id);
    await cluster.run(200);
    expect(node.status().leader).toBe('b');
    expect(notebook.lines).toHaveLength(4 * round);
  }
  expect(onError).not.toHaveBeenCalled();
});

describe.each<[string, Open<AnyNode, RaftNodeOptions<string>>]>([
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
])('on %s, a preferred member that is still applying its log', (_, open) => {
  async function startReplaying(onError: (error: unknown) => void) {
    const cluster = await startLogCluster(open, { failback: { to: 'b', afterMs: 300 }, onError });
    await cluster.leader();
    await cluster.stop('b');
    const other = await cluster.leader();
    await write(cluster, other, 'one');
    const replay = Promise.withResolvers<void>();
    (await cluster.start('b')).notebook.beforeApply = () => replay.promise;
    return { cluster, other, finishReplay: replay.resolve };
  }

  it('leads only once it has caught up, and writes continue meanwhile', async () => {
    const onError = vi.fn();
    const { cluster, other, finishReplay } = await startReplaying(onError);
    await cluster.run(2000);
    await write(cluster, other, 'two');
    finishReplay();
    await cluster.until('b leads', () => other.node.status().leader === 'b');
    expect(onError).not.toHaveBeenCalled();
  });

  it('still accepts a manual transfer', async () => {
    const { cluster, other } = await startReplaying(vi.fn());
    await cluster.run(100);
    expect(await cluster.settled((other.node as RaftNode).transferLeadership('b'))).toBe('b');
  });
});

type Status = ReturnType<Parameters<typeof runFailback>[0]['status']>;
type Script = (now: number) => Partial<Omit<Status, 'id'> & Omit<FollowerStatus, 'id'>>;

/** Simulates a leader that commits one entry a millisecond, and whose transfers fail. Heartbeats are 10 ms apart. */
async function simulateLeader(script: Script, untilMs = 2000, afterMs = 500) {
  const clock = new VirtualClock();
  const driver = { over: null as unknown };
  const heartbeat = async (): Promise<void> => {
    clock.advance(10);
    if (clock.now() >= untilMs) driver.over = 'closed';
  };
  const status = (): Status => {
    const now = clock.now();
    const peer = { voter: true, silentMs: 0, matchIndex: now };
    const peers = [
      { ...peer, id: 'c' },
      { ...peer, ...script(now), id: 'b' },
    ] as FollowerStatus[];
    const usual = { id: 'a', leader: 'a', term: 1, members: ['a', 'b', 'c'], learners: [], changing: false };
    return { ...usual, transferringTo: null, commitIndex: now, peers, ...script(now) };
  };
  const transfers: number[] = [];
  const transferLeadership = async (): Promise<void> => {
    transfers.push(clock.now());
    throw new Error('no transfer');
  };
  const heard = { onError: vi.fn(), log: vi.fn() };
  const settings = {
    reporter: new Reporter(heard),
    clock,
    failback: { to: 'b', afterMs },
    tuning: { electionTimeoutMs: 100 },
  };
  await runFailback({ status, transferLeadership }, { driver, heartbeat }, settings);
  return { ...heard, transfers };
}

describe('failback', () => {
  it.each<[string, Script, number[]]>([
    ['transfers leadership after `afterMs`', () => ({}), [520]],
    ['tolerates a silence shorter than an election timeout', () => ({ silentMs: 99 }), [520]],
    [
      'restarts the wait when the preferred member is silent for an election timeout',
      (now) => ({ silentMs: now === 400 ? 100 : 0 }),
      [910],
    ],
    ['restarts the wait in a new term', (now) => ({ term: now < 400 ? 1 : 3 }), [910]],
    ['tolerates a steady lag of one election timeout', (now) => ({ matchIndex: now - 100 }), [610]],
    [
      'does not transfer to a member that lags by more than an election timeout',
      (now) => ({ matchIndex: now - 101 }),
      [],
    ],
    [
      'does not transfer to a member that has stopped storing entries',
      (now) => ({ matchIndex: Math.min(now, 300) }),
      [],
    ],
    ['does not transfer to a member that has stored nothing yet', () => ({ commitIndex: 0, matchIndex: 0 }), []],
    ['does not transfer to a learner', () => ({ voter: false }), []],
    ['does nothing on a follower', () => ({ leader: 'c' }), []],
    ['waits for a membership change to finish', (now) => ({ changing: now < 700 }), [700]],
    ['waits for another leadership transfer to finish', (now) => ({ transferringTo: now < 700 ? 'c' : null }), [700]],
  ])('%s', async (_, script, expected) => {
    expect((await simulateLeader(script)).transfers).toEqual(expected);
  });

  it.each([
    [500, [520, 3520, 6520]],
    [4000, [4020, 8020]],
  ])('reports a failed transfer, and backs off before retrying (afterMs %i)', async (afterMs, expected) => {
    const { transfers, onError } = await simulateLeader(() => ({}), 9000, afterMs);
    expect(transfers).toEqual(expected);
    expect(onError).toHaveBeenCalledTimes(expected.length);
  });

  it('reports nothing once the node is closed', async () => {
    expect((await simulateLeader(() => ({}), 520)).onError).not.toHaveBeenCalled();
  });

  it.each([
    [{}, 0],
    [{ members: ['a'], learners: ['b'] }, 0],
    [{ members: ['a'], peers: [] }, 1],
  ])('warns once, and only if the preferred id is not a member: %j', async (status, warnings) => {
    expect((await simulateLeader(() => status)).log).toHaveBeenCalledTimes(warnings);
  });

  it('waits for 30 election timeouts by default', () => {
    expect(resolveFailback({ to: 'a' }, 70)).toEqual({ to: 'a', afterMs: 2100 });
  });

  it.each([true, 'a', {}, { to: 'a', afterMs: -1 }])('refuses the option %j', (given) => {
    expect(() => resolveFailback(given as never, 100)).toThrow('failback');
  });
});
