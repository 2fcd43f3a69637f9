import { describe, expect, it } from 'vitest';
import type { Clock, NodeId } from '../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { line, Notebook } from '../../support/log-cluster.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

describe.each([
  ['Raft', RaftNode],
  ['Zab', ZabNode],
  ['Multi-Paxos', MultiPaxosNode],
])('a busy %s leader', (_, Node) => {
  /** Proposes 200 commands, each after the previous one is applied. */
  async function proposeSerially() {
    const time = new VirtualTime();
    const clock: Clock = {
      now: () => time.clock.now(),
      wall: () => 0,
      after: (ms, callback) => time.clock.after(ms, callback),
      soon: (callback) => void time.clock.after(0.001, callback), // each event loop turn advances the clock
    };
    const network = new MemoryNetwork({ clock, latencyMs: 0.1 });
    const members = { a: null, b: null };
    const open = async (id: NodeId) => {
      const transport = network.transport(id);
      const parts = { transport, clock, members, journal: new MemoryJournal(), stateMachine: new Notebook() };
      return { transport, node: await Node.open(parts) };
    };
    const both = [await open('a'), await open('b')];
    const leads = ({ node }: (typeof both)[number]): boolean => node.status().role === 'leader';
    await time.until(() => both.some(leads));
    const [leader, follower] = [both.find(leads)!, both.find((member) => !leads(member))!];
    const sentBefore = leader.transport.status().peers[0]!.sent;
    let isDone = false;
    void (async () => {
      for (let i = 0; i < 200; i++) await leader.node.propose(line('x'));
      isDone = true;
    })();
    while (!isDone) await time.clock.run(0.05);
    const lag = (): number => leader.node.status().appliedIndex - follower.node.status().appliedIndex;
    return { time, leader, lag, sent: leader.transport.status().peers[0]!.sent - sentBefore };
  }

  it.each([
    ['a VirtualClock', (clock: Clock): Clock => clock],
    ['a clock without `soon`', (c: Clock): Clock => ({ now: () => c.now(), wall: () => 0, after: c.after.bind(c) })],
  ])('notifies followers of commits even if %s never advances', async (_, clockOf) => {
    const time = new VirtualTime();
    const network = new MemoryNetwork();
    const parts = { clock: clockOf(time.clock), members: { a: null, b: null } };
    const open = (id: NodeId) =>
      Node.open({
        ...parts,
        transport: network.transport(id),
        journal: new MemoryJournal(),
        stateMachine: new Notebook(),
      });
    const nodes = [await open('a'), await open('b')];
    await time.until(() => nodes.every((node) => node.status().leader !== null));
    const leader = nodes.find((node) => node.status().role === 'leader')!;
    for (let i = 0; i < 50; i++) await leader.propose(line('x'));
    await expect.poll(() => new Set(nodes.map((node) => node.status().appliedIndex)).size).toBe(1);
  });

  it('sends a follower little more than one message for each proposal', async () => {
    expect((await proposeSerially()).sent).toBeLessThan(250);
  });

  it('notifies the follower of the last commit within 2 ms', async () => {
    const { time, lag } = await proposeSerially();
    await time.clock.run(2.2);
    expect(lag()).toBe(0);
  });

  it('notifies the follower of the last commit on close', async () => {
    const { time, leader, lag } = await proposeSerially();
    await leader.node.close();
    await time.clock.run(0.2);
    expect(lag()).toBe(0);
  });
});
