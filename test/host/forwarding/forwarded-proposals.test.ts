import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { RaftNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import {
  line,
  Notebook,
  numberedLines,
  startLogCluster,
  write,
  type MemberOptions,
  type Open,
} from '../../support/log-cluster.ts';
import { intercept } from '../requests/intercept.ts';

type Options = RaftNodeOptions<string>;
type OpenNode = Open<RaftNode<string>, Options>;

const CHANNEL = 'log/forward';
const raft: OpenNode = (options) => RaftNode.open(options);

async function start(open: OpenNode, options: MemberOptions<Options> = {}) {
  const cluster = await startLogCluster(open, { group: 'log', forwardProposals: true, ...options });
  const leader = await cluster.leader();
  await cluster.run(50);
  const id = cluster.others(leader.id)[0]!;
  return { cluster, leader, id, ...cluster.get(id) };
}

describe.each([
  ['Raft', raft],
  ['Zab', ((options: Options) => ZabNode.open(options)) as unknown as OpenNode],
  ['primary-backup', openOnStore as unknown as OpenNode],
])('a %s follower', (_, open) => {
  it('forwards to a leader without `forwardProposals`', async () => {
    const { cluster, id } = await start(open, { forwardProposals: false });
    await cluster.stop(id);
    const { node } = await cluster.start(id, { forwardProposals: true });
    await cluster.leader();
    expect(await cluster.settled(node.propose(line('x')))).toBe('1: x');
  });

  it('forwards only the proposals of `proposeAnywhere` without `forwardProposals`', async () => {
    const { cluster, node } = await start(open, { forwardProposals: false });
    expect(await cluster.failure(node.propose(line('x')))).toMatchObject({ code: 'not-leader' });
    expect(await cluster.settled(node.proposeAnywhere(line('y')))).toBe('1: y');
  });

  it.each([
    ['before', 0],
    ['after', 60],
  ])(
    "resolves proposals with its locally applied results if the leader's replies arrive %s it applies the entries",
    async (_, delayMs) => {
      const { cluster, leader, node, notebook } = await start(open);
      intercept(leader.transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(delayMs, send), null));
      notebook.lines.push('only here');
      notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(20, resolve));
      const results = Promise.all([node.propose(line('x')), node.propose(line('y'))]);
      expect(await cluster.settled(results)).toEqual(['2: x', '3: y']);
    },
  );

  it('finishes its proposals when it is stopped', async () => {
    const { cluster, node } = await start(open);
    expect(await cluster.settled(Promise.all([node.propose(line('x')), node.stop()]))).toEqual(['1: x', undefined]);
  });

  it('forwards proposals if the group name has 64 characters', async () => {
    const { cluster, node } = await start(open, { group: 'g'.repeat(64) });
    expect(await cluster.settled(node.propose(line('x')))).toBe('1: x');
  });

  it('does not emit `removed` after a restart if it was added again', async () => {
    const { cluster, leader, id } = await start(open);
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: id }));
    await cluster.settled(leader.node.changeMembers({ type: 'add', member: { id, address: null } }));
    await cluster.stop(id);
    const removed = vi.fn();
    (await cluster.start(id)).node.on('removed', removed);
    await cluster.run(200);
    expect(removed).not.toHaveBeenCalled();
  });
});

describe('a forwarded proposal', () => {
  it.each([undefined, 1n, new Map()])('resolves with the result %s, which the codec cannot carry', async (result) => {
    const stateMachine = Object.assign(new Notebook(), { apply: () => [result as never] });
    const { cluster, node } = await start(raft, { stateMachine });
    expect(await cluster.settled(node.propose(line('x')))).toBe(result);
  });

  it('does not keep the results of other commands while it is unanswered', async () => {
    const { cluster, leader, node, notebook, transport } = await start(raft);
    const results: WeakRef<object>[] = [];
    const track = (result: object) => (results.push(new WeakRef(result)), result);
    Object.assign(notebook, { apply: (commands: readonly unknown[]) => commands.map(() => track({})) });
    let requests = 0;
    intercept(transport, CHANNEL, (_to, _message, send) => (requests++ === 0 ? null : send()));
    node.propose(line('x')).catch(() => {});
    await write(cluster, leader, 'y');
    await cluster.settled(node.propose(line('z')).then(() => {}));
    await new Promise(setImmediate); // a WeakRef keeps its target alive until the current task ends
    setFlagsFromString('--expose-gc');
    (runInNewContext('gc') as () => void)();
    expect(results.map((result) => result.deref())).toEqual([undefined, undefined]);
  });

  it('resolves with its own result if an equal command was answered earlier', async () => {
    const { cluster, leader, node, transport } = await start(raft);
    let requests = 0;
    intercept(transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(100 * requests++, send), null));
    intercept(leader.transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(30, send), null));
    const results = Promise.all([node.propose(line('x')), node.propose(line('x'))]);
    expect(await cluster.settled(results)).toEqual(['1: x', '2: x']);
  });

  it('is accepted even in a burst of 2,100 concurrent proposals', async () => {
    const { cluster, node } = await start(raft);
    const results = await cluster.settled(Promise.all(numberedLines(2100).map((text) => node.propose(line(text)))));
    expect(results.at(-1)).toBe('2100: line 2100');
  });

  it('has an unknown outcome if it is delivered to a leader that has restarted', async () => {
    const { cluster, leader, node, transport } = await start(raft);
    let redeliver = (): unknown => null;
    intercept(transport, CHANNEL, (_to, _message, send) => ((redeliver = send), null));
    const proposal = node.propose(line('x'));
    await leader.node.close();
    const options = { transport: leader.transport, journal: leader.journal, stateMachine: leader.notebook };
    await using _restarted = await raft({ ...options, clock: cluster.clock, group: 'log', forwardProposals: true });
    redeliver();
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
  });

  /** Proposes on a follower that receives the entry only inside a snapshot. Returns the result or the error. */
  async function proposeIntoSnapshot(delayMs: number, result?: () => unknown) {
    const { cluster, leader, id, node, notebook } = await start(raft, { trailingEntries: 0, maxTrailingEntries: 0 });
    let isCut = true;
    intercept(leader.transport, 'log', (to, _message, send) => (isCut && to === id ? null : send()));
    intercept(leader.transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(delayMs, send), null));
    if (result) Object.assign(leader.notebook, { apply: (commands: readonly unknown[]) => commands.map(result) });
    const outcome = node.propose(line('x')).then(
      (value) => ({ value, lines: [...notebook.lines] }),
      (error: unknown) => error,
    );
    await write(cluster, leader, 'y', 'z');
    await cluster.settled(leader.node.snapshot());
    isCut = false;
    return cluster.settled(outcome);
  }

  it.each([0, 150])(
    "resolves with the leader's result once it has restored a snapshot with its entry (reply delayed by %i ms)",
    async (delayMs) => {
      expect(await proposeIntoSnapshot(delayMs)).toEqual({ value: '2: x', lines: ['y', 'x', 'z'] });
    },
  );

  it.each([undefined, null, { id: Buffer.from('a'), sums: [1.5] }])(
    "gets the leader's result %j unchanged if its entry arrives in a snapshot",
    async (result) => {
      expect(await proposeIntoSnapshot(0, () => result)).toStrictEqual({ value: result, lines: [] });
    },
  );

  const circular: Record<string, unknown> = {};
  Object.assign(circular, { left: circular, right: circular });

  it.each([
    ['a class instance', new Map()],
    ['large', 'x'.repeat(1024)],
    ['circular', circular],
  ])('rejects with `proposal-lost` if its entry arrives in a snapshot, and its result is %s', async (_, result) => {
    expect(await proposeIntoSnapshot(0, () => result)).toMatchObject({ code: 'proposal-lost', outcome: 'unknown' });
  });

  it('waits beyond `callTimeoutMs` for the local state machine once it is committed', async () => {
    const { cluster, node, notebook } = await start(raft, { callTimeoutMs: 300 });
    notebook.lines.push('only here');
    notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(1000, resolve));
    expect(await cluster.settled(node.propose(line('x')))).toBe('2: x');
  });

  it.each([
    [1500, 'x', '1: x'],
    [Infinity, 'x', 'timeout'],
    [Infinity, 'none', '1: x'],
  ])(
    'after its commit, a partition of %d ms that withholds entry %s ends it with %s',
    async (cutMs, withheld, outcome) => {
      const { cluster, leader, id, node, notebook } = await start(raft, { callTimeoutMs: 300 });
      const cutAt = cluster.clock.now() + (withheld === 'x' ? 0 : 100);
      const isCut = (to: string) => to === id && cluster.clock.now() >= cutAt && cluster.clock.now() < cutAt + cutMs;
      intercept(leader.transport, 'log', (to, _message, send) => (isCut(to) ? null : send()));
      notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(3000, resolve));
      expect(await cluster.settled(node.propose(line('x')).catch(({ code }) => code))).toBe(outcome);
    },
  );

  it('outlasts a short partition after its commit, even if its node forgets the leader', async () => {
    const { cluster, leader, id, node } = await start(raft, { callTimeoutMs: 300 });
    const healsAt = cluster.clock.now() + 1500;
    intercept(leader.transport, 'log', (to, _message, send) =>
      to === id && cluster.clock.now() < healsAt ? null : send(),
    );
    cluster.clock.after(50, () => node.forgetLeader());
    expect(await cluster.settled(node.propose(line('x')))).toBe('1: x');
  });

  it('rejects with `closed` while it waits for the local state machine', async () => {
    const { cluster, node, notebook } = await start(raft, { callTimeoutMs: 300 });
    notebook.beforeApply = () => Promise.withResolvers<void>().promise;
    const proposal = node.propose(line('x'));
    void node.stop();
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'closed', outcome: 'unknown' });
  });

  it.each([0, 150])("resolves with the leader's result if its node is removed (reply delayed by %i ms)", async (ms) => {
    const { cluster, leader, id, node, notebook, transport } = await start(raft);
    let forward = (): unknown => null;
    intercept(transport, CHANNEL, (_to, _message, send) => ((forward = send), null));
    intercept(leader.transport, CHANNEL, (_to, _message, send) => (cluster.clock.after(ms, send), null));
    notebook.beforeApply = () => new Promise((resolve) => cluster.clock.after(80, resolve));
    await write(cluster, leader, 'y');
    const proposal = node.propose(line('x'));
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: id }));
    forward();
    expect(await cluster.settled(proposal)).toBe('2: x');
  });
});
