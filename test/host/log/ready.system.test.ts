import { describe, expect, it } from 'vitest';
import {
  NotReadyError,
  type LogNodeOptions,
  type LogNodeStatus,
  type ReplicatedLog,
} from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { isThorough } from '../../support/budget.ts';
import { line, startLogCluster, type LogCluster, type MemberOptions } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number; readonly stalledWriteMs?: number };
type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;

const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
];

describe.each(protocols)('%s: a node', (protocol, open) => {
  const start = (
    options: MemberOptions<Options> & { readonly ids?: string[] } = {},
  ): Promise<LogCluster<Node, Options>> => startLogCluster<Node, Options>(open, options);

  /** Waits for `ready()` to fail, and returns its `NotReadyError`. */
  async function problemsOf(cluster: LogCluster<Node, Options>, id = 'a', timeoutMs = 2000): Promise<NotReadyError> {
    const error = await cluster.failure(cluster.get(id).node.ready({ timeoutMs }));
    expect(error).toBeInstanceOf(NotReadyError);
    expect(error).toMatchObject({ code: 'not-ready', outcome: 'failed' });
    return error as NotReadyError;
  }

  it('becomes ready, with no problems, once a leader is elected', async () => {
    const cluster = await start();
    await cluster.settled(Promise.all([...cluster.running.values()].map(({ node }) => node.ready())));
    await cluster.run(100);
    for (const { node } of cluster.running.values()) {
      expect(node.status()).toMatchObject({ leader: expect.any(String), problems: [] });
    }
  });

  it('reports `never-up` for an initial member that blocks bootstrap', async () => {
    const cluster = await start();
    await cluster.stop('c');
    const { message, problems } = await problemsOf(cluster);
    expect(message).toBe(
      'a is not ready after 2000 ms: c has never been up; a new cluster begins once all its members were up once, ' +
        'or with newCluster: true',
    );
    expect(problems).toMatchObject([{ member: 'c', reason: 'never-up' }]);
    expect(cluster.get('a').node.status().problems).toEqual(problems);
  });

  it('becomes ready when the member that was missing is started', async () => {
    const cluster = await start();
    await cluster.stop('c');
    const ready = cluster.get('a').node.ready();
    await cluster.run(1000);
    await cluster.start('c');
    await cluster.settled(ready);
  });

  it('reports `no-majority` and lists the unreachable members', async () => {
    const cluster = await start();
    await cluster.leader();
    await cluster.run(100); // lets all members introduce themselves
    await cluster.stop('b');
    await cluster.stop('c');
    const { message, problems } = await problemsOf(cluster);
    expect(problems).toMatchObject([
      { member: 'a', reason: 'no-majority' },
      { member: 'b', reason: 'unreachable' },
      { member: 'c', reason: 'unreachable' },
    ]);
    expect(message).toContain('a reaches 1 of 3 members, too few to decide anything; start or repair');
  });

  it('stays ready as leader while one member is down, and lists that member as `unreachable`', async () => {
    const cluster = await start();
    const leader = await cluster.leader();
    await cluster.run(100);
    const [gone, other] = cluster.others(leader.id);
    await cluster.stop(gone!);
    await cluster.settled(leader.node.ready());
    expect(leader.node.status().problems).toMatchObject([{ member: gone, reason: 'unreachable' }]);
    expect(cluster.get(other!).node.status().problems).toEqual([]);
  });

  it('reports `not-a-member` while waiting to be added', async () => {
    const cluster = await start();
    await cluster.start('d', { members: {} });
    const { message, problems } = await problemsOf(cluster, 'd');
    expect(problems).toMatchObject([{ member: 'd', reason: 'not-a-member' }]);
    expect(message).toContain('d knows no members and waits to be added; add it with changeMembers');
  });

  it('reports `not-a-member` after being removed', async () => {
    const cluster = await start();
    const leader = await cluster.leader();
    const [gone] = cluster.others(leader.id);
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: gone! }));
    await cluster.run(100);
    expect((await problemsOf(cluster, gone)).problems).toMatchObject([{ member: gone, reason: 'not-a-member' }]);
  });

  it('rejects `ready()` with `journal-lost` after its journal is wiped', async () => {
    const cluster = await start();
    const leader = await cluster.leader();
    await cluster.run(100);
    const [gone] = cluster.others(leader.id);
    await cluster.stop(gone!);
    cluster.wipe(gone!);
    const { node } = await cluster.start(gone!);
    if (node instanceof RaftNode) node.on('failed', () => {});
    else if (node instanceof ZabNode) node.on('failed', () => {});
    else node.on('failed', () => {});
    const { message, problems } = await problemsOf(cluster, gone, Infinity);
    expect(problems).toMatchObject([{ member: gone, reason: 'journal-lost' }]);
    expect(message).toMatch(
      /^. has failed: the other members remember a different journal for .; give it its own journal back/,
    );
  });

  it('reports `disk-stalled` when a write hangs', async () => {
    const cluster = await start({ ids: ['a'] });
    await cluster.leader();
    const { node, journal } = cluster.get('a');
    journal.beforeAppend = () => new Promise(() => {});
    node.propose(Uint8Array.of(1)).catch(() => {});
    await cluster.run(1000);
    expect(node.status().problems).toMatchObject([
      {
        member: 'a',
        reason: 'disk-stalled',
        message: expect.stringMatching(/^the disk of a has finished no write for \d+ ms$/),
      },
    ]);
  });

  it('reports `not-answering` for a connected but unresponsive member', async () => {
    const cluster = await start({ ids: ['a', 'b'] });
    await cluster.leader();
    await cluster.run(100);
    await cluster.get('b').node.close();
    const { problems } = await problemsOf(cluster);
    expect(problems).toMatchObject([
      { member: 'a', reason: 'no-leader' },
      { member: 'b', reason: 'not-answering' },
    ]);
  });

  it('rejects pending and later `ready()` calls once closed', async () => {
    const cluster = await start();
    await cluster.stop('c');
    const { node } = cluster.get('a');
    const failure = cluster.failure(node.ready());
    await node.close();
    expect(await failure).toMatchObject({ code: 'closed' });
    expect(await cluster.failure(node.ready())).toMatchObject({ code: 'closed' });
    expect(node.status().problems).toEqual([]);
  });

  it('rejects `ready()` with the abort reason when its signal aborts', async () => {
    const cluster = await start();
    await cluster.stop('c');
    const controller = new AbortController();
    const failure = cluster.failure(cluster.get('a').node.ready({ signal: controller.signal }));
    await cluster.run(1000);
    const reason = new Error('enough');
    controller.abort(reason);
    expect(await failure).toBe(reason);
  });

  it.runIf(isThorough || protocol === 'Raft')('times out `ready()` after 30 s by default', async () => {
    const cluster = await start();
    await cluster.stop('c');
    let over = false;
    cluster
      .get('a')
      .node.ready()
      .catch(() => (over = true));
    await cluster.run(29_900);
    expect(over).toBe(false);
    await cluster.run(200);
    expect(over).toBe(true);
  });

  it('times out a membership change, with the reason, when a new voter does not respond', async () => {
    const cluster = await start({ ids: ['a'], callTimeoutMs: 500 });
    const { node } = await cluster.leader();
    const change = node.changeMembers({ type: 'add', member: { id: 'b', address: null } });
    const failure = cluster.failure(change);
    await cluster.run(600);
    expect(await failure).toMatchObject({
      code: 'timeout',
      outcome: 'unknown',
      message: expect.stringMatching(/since b did not answer for 500 ms \(b is not connected\); it stays a learner/),
    });
    expect(node.status()).toMatchObject({ changing: false, learners: ['b'] });
    await cluster.settled(node.changeMembers({ type: 'remove', member: 'b' }));
  });

  it('waits for a new voter that answers, however long it takes to catch up', async () => {
    const cluster = await start({ ids: ['a'], callTimeoutMs: 500 });
    const leader = await cluster.leader();
    const { journal } = await cluster.start('b', { members: {} });
    journal.beforeAppend = () => new Promise((resolve) => void cluster.clock.after(200, resolve));
    const change = leader.node.changeMembers({ type: 'add', member: { id: 'b', address: null } });
    for (let i = 0; i < 60; i++) {
      void leader.node.propose(line(`line ${i}`)); // so that the log grows meanwhile
      await cluster.run(50);
    }
    expect(leader.node.status()).toMatchObject({ changing: true, learners: ['b'] });
    journal.beforeAppend = null;
    await cluster.settled(change);
  });

  it.each([-1, Number.NaN, '5' as unknown as number])('refuses a timeoutMs of %s', async (timeoutMs) => {
    const cluster = await start({ ids: ['a'] });
    expect(await cluster.failure(cluster.get('a').node.ready({ timeoutMs }))).toMatchObject({ option: 'timeoutMs' });
  });
});

it('a custom `ReplicatedLog` may omit `ready` and `problems`', () => {
  const status: Omit<LogNodeStatus, 'problems'> & { problems?: never } = {} as never;
  const own: Omit<ReplicatedLog, 'ready'> & { ready?: never } = {} as never;
  const log: ReplicatedLog = { ...own, status: () => status };
  expect(log.ready).toBeUndefined();
});
