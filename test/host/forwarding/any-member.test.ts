import { describe, expect, it } from 'vitest';
import { isQuorateError, seededRandom, type NodeId } from '../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode, type LogNode, type RaftNodeOptions } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { line, numberedLines, startLogCluster, type MemberOptions, type Open } from '../../support/log-cluster.ts';
import { intercept } from '../requests/intercept.ts';

type Options = RaftNodeOptions<string>;
type OpenNode = Open<LogNode<string>, Options>;

const CHANNEL = 'log/forward';
const LOG_CHANNELS = ['log', 'log/zab'];
const OPTIONS = { group: 'log', forwardProposals: true, callTimeoutMs: 2000 };
const multiPaxos: OpenNode = (options) => MultiPaxosNode.open(options);

async function start(open: OpenNode, options: MemberOptions<Options> = {}) {
  const cluster = await startLogCluster(open, { ...OPTIONS, ...options });
  const leader = await cluster.leader();
  await cluster.run(50);
  const [id, otherId] = cluster.others(leader.id) as [NodeId, NodeId];
  return { cluster, leader, id, otherId, ...cluster.get(id) };
}

describe.each<[string, OpenNode, string]>([
  ['Raft', (options) => RaftNode.open(options), 'maxUncommittedBytes'],
  ['Zab', (options) => ZabNode.open(options), 'maxUncommittedBytes'],
  ['Multi-Paxos', multiPaxos, 'maxOpenBytes'],
])('%s with `forwardProposals`', (_, open, backlogOption) => {
  it('takes proposals and reads on every member before the first election', async () => {
    const cluster = await startLogCluster(open, OPTIONS);
    const calls = [...cluster.running].flatMap(([id, { node }]) => [node.propose(line(id)), node.read()]);
    await cluster.settled(Promise.all(calls));
    await cluster.run(50);
    expect(cluster.get('a').notebook.lines.toSorted()).toEqual(['a', 'b', 'c']);
  });

  it.each(['crashed', 'is cut off', 'stops'])(
    'keeps the order of proposals made after the leader %s',
    async (fault) => {
      const { cluster, leader, node } = await start(open);
      if (fault === 'crashed') await cluster.stop(leader.id);
      else if (fault === 'is cut off') cluster.isolate(leader.id);
      else void leader.node.stop();
      const results = Promise.all([node.propose(line('x')), node.propose(line('y')), node.read()]);
      expect(await cluster.settled(results)).toEqual(['1: x', '2: y', undefined]);
    },
  );

  it('keeps proposals from a leader that has missed heartbeats', async () => {
    const { cluster, leader, node } = await start(open);
    for (const name of [CHANNEL, ...LOG_CHANNELS]) intercept(leader.transport, name, () => null);
    await cluster.run(40);
    const proposal = node.propose(line('x'));
    await cluster.run(5);
    await cluster.stop(leader.id);
    expect(await cluster.settled(proposal)).toBe('1: x');
  });

  it('keeps proposals from a leader that has restarted until it is elected again', async () => {
    const { cluster, leader, node } = await start(open);
    await cluster.stop(leader.id);
    const early = node.propose(line('x'));
    await cluster.run(5);
    await cluster.start(leader.id);
    await cluster.run(5);
    expect(await cluster.settled(Promise.all([early, node.propose(line('y'))]))).toEqual(['1: x', '2: y']);
  });

  it('sends the proposal of a deposed leader to its successor once it is replaced', async () => {
    const { cluster, leader, node } = await start(open);
    cluster.isolate(leader.id);
    const command = line('x');
    const proposal = leader.node.propose(command);
    command.fill(0);
    await cluster.settled(node.propose(line('y')));
    cluster.rejoin(leader.id);
    expect(await cluster.settled(proposal)).toBe('2: x');
    expect(leader.node.status().metrics.failedProposals).toBe(0);
  });

  it('sends a forwarded proposal to the next leader once it is replaced', async () => {
    const { cluster, leader, node, otherId } = await start(open);
    for (const name of LOG_CHANNELS) intercept(leader.transport, name, () => null);
    const proposal = node.propose(line('x'));
    await cluster.run(5);
    cluster.isolate(leader.id);
    await cluster.settled(cluster.get(otherId).node.propose(line('y')));
    await cluster.settled(proposal);
    expect(cluster.get(node.status().id).notebook.lines.toSorted()).toEqual(['x', 'y']);
  });

  it('does not resend a proposal whose request may have arrived', async () => {
    const { cluster, node, transport } = await start(open);
    let requests = 0;
    intercept(
      transport,
      CHANNEL,
      (_to, message) => ((requests += Number((message as { type: string }).type === 'request')), null),
    );
    expect(await cluster.failure(node.propose(line('x')))).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(requests).toBe(1);
  });

  it('ends calls after `callTimeoutMs` if no leader is elected', async () => {
    const { cluster, id, node } = await start(open);
    cluster.isolate(id);
    const startedAt = cluster.clock.now();
    const errors = await cluster.settled(Promise.allSettled([node.propose(line('x')), node.read()]));
    expect(errors).toMatchObject([{ reason: { code: 'timeout', outcome: 'failed' } }, { reason: { code: 'timeout' } }]);
    expect(cluster.clock.now() - startedAt).toBeCloseTo(2000, -1);
  });

  it.each(['close', 'abort'])('ends calls that wait for a leader on %s', async (end) => {
    const { node } = (await startLogCluster(open, OPTIONS)).get('a');
    const controller = new AbortController();
    const { signal } = controller;
    const calls = Promise.allSettled([node.propose(line('x'), { signal }), node.read({ signal })]);
    await new Promise(setImmediate);
    if (end === 'close') await node.close();
    else controller.abort({ code: 'aborted' });
    const reason = { code: end === 'close' ? 'closed' : 'aborted' };
    expect(await calls).toMatchObject([{ reason }, { reason }]);
  });

  it("keeps the deadline of a deposed leader's proposal when it forwards it", async () => {
    const { cluster, leader, node } = await start(open);
    cluster.isolate(leader.id);
    intercept(leader.transport, CHANNEL, () => 'unreachable');
    const startedAt = cluster.clock.now();
    const proposal = leader.node.propose(line('x'));
    await cluster.settled(node.propose(line('y')));
    cluster.rejoin(leader.id);
    await cluster.failure(proposal);
    expect(cluster.clock.now() - startedAt).toBeCloseTo(2000, -1);
  });

  it('keeps the deadline of a waiting proposal when its member becomes the leader', async () => {
    const cluster = await startLogCluster(open, OPTIONS);
    const startedAt = cluster.clock.now();
    const proposals = cluster.ids.map((id) => cluster.get(id).node.propose(line(id)));
    const ended = Promise.allSettled(proposals);
    const leads = (id: NodeId): boolean => cluster.get(id).node.status().leader === id;
    await cluster.until('a leader', () => cluster.ids.some(leads));
    cluster.isolate(cluster.ids.find(leads)!);
    await cluster.settled(ended);
    expect(cluster.clock.now() - startedAt).toBeCloseTo(2000, -1);
  });

  it('does not count a finished read towards `maxPendingReads` at the next election', async () => {
    const cluster = await startLogCluster(open, { ...OPTIONS, maxPendingReads: 1 });
    for (const { node } of cluster.running.values()) node.read().catch(() => {});
    const leader = await cluster.leader();
    await cluster.run(50);
    await cluster.stop(leader.id);
    const { node } = cluster.get(cluster.others(leader.id)[0]!);
    await expect(cluster.settled(node.read())).resolves.toBeUndefined();
  });

  it("resolves with the leader's result if a snapshot replaces the entry", async () => {
    const { cluster, leader, id, node } = await start(open, { trailingEntries: 0 });
    let isBlocked = true;
    for (const name of LOG_CHANNELS)
      intercept(leader.transport, name, (to, _message, send) => (isBlocked && to === id ? null : send()));
    const proposal = node.propose(line('x'));
    await cluster.run(20);
    cluster.isolate(id);
    await cluster.run(2000);
    await cluster.settled(leader.node.snapshot());
    isBlocked = false;
    cluster.rejoin(id);
    expect(await cluster.settled(proposal)).toBe('1: x');
  });

  it('refuses the waiting proposals of a member once it is removed', async () => {
    const { cluster, leader, id, node, transport } = await start(open);
    intercept(transport, CHANNEL, () => 'unreachable');
    const proposal = node.propose(line('x'));
    proposal.catch(() => {});
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: id }));
    expect(await cluster.failure(proposal)).toMatchObject({ code: 'not-leader', outcome: 'failed' });
  });

  it('takes a proposal on a rejoining member that applies the removal of its former member', async () => {
    const { cluster, id } = await start(open);
    await cluster.stop(id);
    cluster.wipe(id);
    const { node } = await cluster.settled(cluster.start(id, { rejoin: true }));
    const [result] = await cluster.settled(Promise.all([node.propose(line('x')), node.ready()]));
    expect(result).toBe('1: x');
  });

  it('resolves `drained` on an overloaded leader once it steps down', async () => {
    const { cluster, leader } = await start(open, { [backlogOption]: 1000 });
    cluster.isolate(leader.id);
    for (const text of numberedLines(20, 'x'.repeat(100))) {
      leader.node.propose(line(text)).catch(() => {});
      await cluster.run(1);
    }
    await expect(cluster.settled(leader.node.drained())).resolves.toBeUndefined();
  });

  it('refuses at once on a removed member', async () => {
    const { cluster, leader, id, node } = await start(open);
    await cluster.settled(leader.node.changeMembers({ type: 'remove', member: id }));
    await cluster.run(3000);
    for (const call of [() => node.propose(line('x')), () => node.read()])
      await expect(call()).rejects.toMatchObject({ code: 'not-leader', outcome: 'failed' });
  });

  it.each(['leader', 'follower'])('finishes the proposals of a %s that stops, and refuses new ones', async (role) => {
    const { cluster, leader, node: follower } = await start(open);
    const node = role === 'leader' ? leader.node : follower;
    const calls = [node.propose(line('x')), node.stop(), node.propose(line('y'))];
    expect(await cluster.settled(Promise.allSettled(calls))).toMatchObject([
      { value: '1: x' },
      { status: 'fulfilled' },
      { reason: { code: 'closed', outcome: 'failed' } },
    ]);
  });

  it('lets disposal wait for a stop', async () => {
    const { cluster, node } = await start(open);
    const calls = [node.propose(line('x')), node.stop(), node[Symbol.asyncDispose]()];
    expect((await cluster.settled(Promise.all(calls)))[0]).toBe('1: x');
  });

  it.each(['leader', 'follower'])('lets overloaded proposals on a %s succeed after `drained`', async (role) => {
    const { cluster, leader, node: follower } = await start(open, { [backlogOption]: 1000 });
    const node = role === 'leader' ? leader.node : follower;
    let refusals = 0;
    const propose = (text: string): Promise<string> =>
      node.propose(line(text)).catch(async (error: unknown) => {
        if (!isQuorateError(error, 'overloaded')) throw error;
        refusals++;
        await node.drained();
        return propose(text);
      });
    await cluster.settled(Promise.all(numberedLines(100).map(propose)));
    expect(refusals).toBeGreaterThan(0);
    expect(leader.notebook.lines).toHaveLength(100);
  });

  it.each([1, 2, 3])(
    'applies acknowledged commands once and failed ones never, under faults (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
      const cluster = await startLogCluster(open, { ...OPTIONS, callTimeoutMs: 600, snapshotEveryEntries: 60 });
      let isFaulty = true;
      function disturb(id: NodeId): void {
        for (const name of [CHANNEL, ...LOG_CHANNELS])
          intercept(cluster.get(id).transport, name, (_to, _message, send) => {
            const chance = isFaulty ? random() : 1;
            if (chance < 0.03) return null;
            const drop = send();
            if (drop === null && chance < 0.15 && name === CHANNEL) cluster.clock.after(400 * random(), send);
            return drop;
          });
      }
      cluster.ids.forEach(disturb);
      const outcomes = new Map<string, unknown>();
      for (let step = 0; step < 400; step++) {
        const { node } = cluster.get(pick(cluster.ids));
        const record = (outcome: unknown): unknown => outcomes.set(`line ${step}`, outcome);
        node.propose(line(`line ${step}`)).then(record, record);
        await cluster.run(pick([0, 1, 2, 30]));
        if (step % 40 !== 39) continue;
        cluster.ids.forEach((id) => cluster.rejoin(id));
        const victim = node.status().leader ?? pick(cluster.ids);
        if (random() < 0.5) cluster.isolate(victim);
        else {
          await cluster.stop(victim);
          await cluster.start(victim);
          disturb(victim);
        }
      }
      isFaulty = false;
      cluster.ids.forEach((id) => cluster.rejoin(id));
      await cluster.until('all outcomes', () => outcomes.size === 400);
      await cluster.run(1000);
      await cluster.settled(cluster.get('a').node.propose(line('last')));
      const { lines } = cluster.get('a').notebook;
      expect(new Set(lines).size).toBe(lines.length);
      const wrong = [...outcomes].filter(([text, outcome]) =>
        isQuorateError(outcome)
          ? outcome.outcome === 'failed' && lines.includes(text)
          : outcome !== `${lines.indexOf(text) + 1}: ${text}`,
      );
      expect(wrong).toEqual([]);
      expect([...outcomes.values()].filter((outcome) => typeof outcome === 'string').length).toBeGreaterThan(200);
    },
  );
});

it('a proposal times out with an unknown outcome if the Multi-Paxos leader does not serve forwarding', async () => {
  const { cluster, leader, id } = await start(multiPaxos);
  await cluster.stop(id);
  const { node, transport } = await cluster.start(id);
  await cluster.leader();
  const unserved = transport.channel('unserved');
  intercept(transport, CHANNEL, (to, message) => unserved.trySend!(to, message));
  expect(await cluster.failure(node.propose(line('x')))).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  expect(leader.notebook.lines).toEqual([]);
});
