import { describe, expect, it, onTestFinished } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import { openRequests, type LogNode } from '../../../src/entries/host.ts';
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
/** `checkCommand` rejects a command that has this as its second byte. */
const REJECTED = 1;
const NUMBERS = Array.from({ length: 150 }, (_, number) => number);

/** Starts three members that record the first byte of each command. */
async function start(protocol: keyof typeof NODES, { hasFirstCommand = true, limits = {} } = {}) {
  const time = new VirtualTime();
  const { clock } = time;
  const network = new MemoryNetwork({ clock, latencyMs: 2 });
  const open = async (id: NodeId, seed: number) => {
    const applied: number[] = [];
    const stateMachine = withSessions({
      apply: (all) => all.map(({ data }) => applied.push(data[0]!)),
      checkCommand(data) {
        if (data[1] === REJECTED) throw new Error('rejected');
      },
    });
    if (!hasFirstCommand) Object.assign(stateMachine, { firstCommand: undefined });
    const transport = network.transport(id);
    const options = {
      transport,
      journal: new MemoryJournal(),
      stateMachine,
      members,
      clock,
      seed,
      onError() {},
      ...limits,
    };
    const node: LogNode<SessionAnswer<number>> = await NODES[protocol].open(options);
    onTestFinished(() => time.settled(node.close()));
    serveClients(openRequests(transport.channel('clients'), { clock, onError() {} }), node);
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
  ['Multi-Paxos', 'a follower', 0],
  ['Raft', 'a route', null],
  ['Multi-Paxos', 'a route', null],
] as const)('on %s, concurrent commands of a session on %s all succeed in order', (protocol, _, position) => {
  it.each(['crash', 'stop'])("through the leader's %s", async (fault) => {
    const { time, clock, leader, followers, route } = await start(protocol);
    const session = await time.settled(openSession(position === null ? route() : followers[position]!.node, { clock }));
    const calls: Promise<unknown>[] = [];
    for (const number of NUMBERS) {
      calls.push(session.propose(Uint8Array.of(number)));
      if (number === 50) calls.push(fault === 'crash' ? leader.transport.close() : leader.node.stop());
      await clock.run(number < 70 ? 1 : 50);
    }
    await time.settled(Promise.all(calls));
    await clock.run(1000);
    expect(followers[0]!.applied).toEqual(NUMBERS);
  });
});

describe.each(['the leader', 'a follower', 'a route'] as const)('a session on %s', (place) => {
  it.each([
    ['rejected by `checkCommand`', Uint8Array.of(0, REJECTED)],
    ['too large', new Uint8Array(20_000)],
  ])('does not back off after commands that are %s', async (_, bad) => {
    const { time, clock, leader, followers, route } = await start('Raft', { limits: { maxUncommittedBytes: 16_384 } });
    const proposer = place === 'a route' ? route() : (place === 'the leader' ? leader : followers[0]!).node;
    const session = await time.settled(openSession(proposer, { clock, minPauseMs: 3_600_000 }));
    const numbers = NUMBERS.slice(0, 20);
    for (const number of numbers) {
      session.propose(bad).catch(() => {});
      void session.propose(Uint8Array.of(number));
    }
    await clock.run(10_000);
    expect(leader.applied).toEqual(numbers);
  });
});

it.each([
  ['Raft', { maxUncommittedBytes: 16_384 }],
  ['Multi-Paxos', { maxOpenBytes: 16_384 }],
] as const)(
  'on %s, a small command does not overtake a large one that is refused as overloaded',
  async (protocol, limits) => {
    const { time, clock, leader } = await start(protocol, { limits });
    const session = await time.settled(openSession(leader.node, { clock }));
    const numbers = NUMBERS.slice(0, 40);
    const calls: Promise<unknown>[] = [];
    for (const number of numbers) {
      calls.push(session.propose(new Uint8Array(number % 2 === 0 ? 10_000 : 1).fill(number, 0, 1)));
      // Each command is a batch of its own, and the protocol gets several before the node learns of a refusal.
      await Promise.resolve();
    }
    await time.settled(Promise.all(calls));
    expect(leader.applied).toEqual(numbers);
  },
);

it.each(['Raft', 'Zab', 'Multi-Paxos'] as const)('a session on a removed member of %s is refused', async (protocol) => {
  const { time, clock, leader, followers } = await start(protocol);
  const { id, node } = followers[0]!;
  const session = await time.settled(openSession(node, { clock }));
  await time.settled(leader.node.changeMembers({ type: 'remove', member: id }));
  await clock.run(5000);
  expect(await time.rejection(session.propose(Uint8Array.of(1)))).toMatchObject({
    code: 'not-leader',
    outcome: 'failed',
  });
});

it('a session on a follower of a log that cannot forward is refused at once, with the remedy', async () => {
  const { clock, followers } = await start('Multi-Paxos');
  Object.assign(followers[0]!.node, { proposeAnywhere: undefined });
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
