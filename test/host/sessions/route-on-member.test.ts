import { describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { LeaderRoute, openSession, serveClients, withSessions } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';

const IDS = ['a', 'b', 'c'];

describe.each([
  ['Raft', RaftNode],
  ['Multi-Paxos', MultiPaxosNode],
  ['Zab', ZabNode],
] as const)('a session on each member of %s', (_, Node) => {
  it.each([
    ['is created before `serveClients`', true, () => IDS],
    ['is created after `serveClients`', false, () => IDS],
    ['knows only its own member', false, (id: string) => [id]],
  ])('works under each leader if its route %s', async (_, isRouteFirst, membersOf) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, latencyMs: 1, codec: messagePackCodec() });
    const settle = async <Value>(promise: Promise<Value>): Promise<Value> => {
      promise.catch(() => {});
      await clock.run(20_000);
      return promise;
    };
    const start = async (id: string) => {
      let count = 0;
      const stateMachine = withSessions({ apply: (commands) => commands.map(() => ++count) });
      const transport = network.transport(id);
      const requests = openRequests(transport.channel('clients'), { clock });
      const createRoute = () => new LeaderRoute<number>({ transport, requests, members: membersOf(id) });
      const earlyRoute = isRouteFirst ? createRoute() : undefined;
      const members = { a: null, b: null, c: null };
      const node = await Node.open({ transport, journal: new MemoryJournal(), stateMachine, members, clock });
      onTestFinished(() => node.close());
      serveClients(requests, node);
      return { id, node, transport, route: earlyRoute ?? createRoute() };
    };
    const all = await Promise.all(IDS.map(start));
    const sessions = await settle(Promise.all(all.map(({ route }) => openSession(route, { clock }))));
    const propose = (some: typeof sessions) => settle(Promise.all(some.map((one) => one.propose(Uint8Array.of(1)))));
    expect((await propose(sessions)).toSorted()).toEqual([1, 2, 3]);

    const leader = all.findIndex(({ id, node }) => node.status().leader === id);
    const { node, transport } = all[leader]!;
    await Promise.all([node.close(), transport.close()]);
    expect((await propose(sessions.filter((_, index) => index !== leader))).toSorted()).toEqual([4, 5]);
  });
});
