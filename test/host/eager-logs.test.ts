import { expect, it } from 'vitest';
import type { Clock, NodeId } from '../../src/core/index.js';
import { MultiPaxosNode } from '../../src/paxos/index.js';
import { RaftNode } from '../../src/raft/index.js';
import { MemoryJournal } from '../../src/storage/memory.js';
import { VirtualTime } from '../virtual-time.js';
import { MemoryNetwork } from '../../src/transport/memory.js';
import { line, Notebook } from './log-cluster.js';

it.each([
  ['Raft', RaftNode],
  ['Multi-Paxos', MultiPaxosNode],
])('a leader of %s waits for the event loop once for each proposal', async (_, Node) => {
  const time = new VirtualTime();
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  const waits: NodeId[] = [];
  const open = (id: NodeId) => {
    const clock: Clock = {
      now: () => time.clock.now(),
      wall: () => 0,
      after: (ms, callback) => time.clock.after(ms, callback),
      soon: (callback) => void (waits.push(id), time.clock.after(0, callback)),
    };
    const parts = { transport: network.transport(id), journal: new MemoryJournal(), stateMachine: new Notebook() };
    return Node.open({ ...parts, clock, members });
  };
  const nodes = await Promise.all(Object.keys(members).map(open));
  await time.until(() => nodes.every((node) => node.status().leader !== null));
  const leader = nodes.find((node) => node.status().role === 'leader')!;
  waits.length = 0;
  for (let i = 0; i < 20; i++) await Promise.all([leader.propose(line('x')), time.clock.run(0)]);
  expect(waits.filter((id) => id === leader.status().id)).toHaveLength(20);
});
