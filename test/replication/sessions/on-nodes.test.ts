import { describe, expect, it, onTestFinished } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import { openRequests, type ReplicatedLog } from '../../../src/entries/host.ts';
import {
  LeaderRoute,
  openSession,
  serveClients,
  withSessions,
  type SessionAnswer,
} from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const NODES = { Raft: RaftNode, Zab: ZabNode, 'Multi-Paxos': MultiPaxosNode };
const members = { a: null, b: null, c: null };
const NUMBERS = Array.from({ length: 150 }, (_, number) => number);

/** Starts three members that record the first byte of each command. */
async function start(protocol: keyof typeof NODES, { hasFirstCommand = true } = {}) {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock, latencyMs: 2 });
  const open = async (id: NodeId, seed: number) => {
    const applied: number[] = [];
    const stateMachine = withSessions({ apply: (all) => all.map(({ data }) => applied.push(data[0]!)) });
    if (!hasFirstCommand) Object.assign(stateMachine, { firstCommand: undefined });
    const transport = network.transport(id);
    const options = { transport, journal: new MemoryJournal(), stateMachine, members, clock, seed };
    const node: ReplicatedLog<SessionAnswer<number>> & { stop?(): Promise<void> } = await NODES[protocol].open(options);
    onTestFinished(() => time.settled(node.close()));
    serveClients(openRequests(transport.channel('clients'), { clock }), node);
    return { id, node, transport, stateMachine, applied };
  };
  const servers = await time.settled(Promise.all(Object.keys(members).map(open)));
  await clock.run(5000);
  const leader = servers.find(({ id, node }) => node.status().leader === id)!;
  const route = (): LeaderRoute => {
    const transport = network.transport('client');
    return new LeaderRoute({ transport, requests: openRequests(transport.channel('clients'), { clock }), members });
  };
  return { time, clock, leader, followers: servers.filter((server) => server !== leader), route };
}

describe.each([
  ['Raft', 'a follower', 0],
  ['Raft', 'the other follower', 1],
  ['Zab', 'a follower', 0],
  ['Raft', 'a route', null],
  ['Multi-Paxos', 'a route', null],
] as const)('on %s, concurrent commands of a session on %s all succeed in order', (protocol, _, position) => {
  it.each(['crash', 'stop'])("through the leader's %s", async (fault) => {
    const { time, clock, leader, followers, route } = await start(protocol);
    const session = await time.settled(openSession(position === null ? route() : followers[position]!.node, { clock }));
    const calls: Promise<unknown>[] = [];
    for (const number of NUMBERS) {
      calls.push(session.propose(Uint8Array.of(number)));
      if (number === 50)
        calls.push(fault === 'crash' ? leader.transport.close() : (leader.node.stop?.() ?? leader.node.close()));
      await clock.run(number < 70 ? 1 : 50);
    }
    await time.settled(Promise.all(calls));
    await clock.run(1000);
    expect(followers[0]!.applied).toEqual(NUMBERS);
  });
});

it('a session on a follower of Multi-Paxos is refused at once, with the remedy', async () => {
  const { clock, followers } = await start('Multi-Paxos');
  await expect(openSession(followers[0]!.node, { clock })).rejects.toMatchObject({
    code: 'not-leader',
    outcome: 'failed',
    message: expect.stringContaining('LeaderRoute'),
  });
});

it('the first new session moves a log from the first rules to the newest', async () => {
  const { time, clock, followers } = await start('Raft', { hasFirstCommand: false });
  const { node, stateMachine } = followers[0]!;
  expect(stateMachine.status().rules).toBeUndefined();
  await time.settled(openSession(node, { clock }));
  await clock.run(1000);
  expect(stateMachine.status().rules).toBe(2);
});
