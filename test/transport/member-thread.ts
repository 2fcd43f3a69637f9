/** A Raft member that runs in a worker thread, and exits when the main thread disconnects. */
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import { systemClock, type NodeId } from '../../src/entries/core.ts';
import { openRequests } from '../../src/entries/host.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { openPortTransport } from '../../src/entries/transport/worker.ts';
import { Lines } from '../e2e/process/lines.ts';

/** The `workerData` that the main thread passes to a member. */
export interface MemberData {
  readonly id: NodeId;
  readonly members: readonly NodeId[];
  readonly ports: Readonly<Record<NodeId, MessagePort>>;
}

const { id, members, ports } = workerData as MemberData;
const transport = openPortTransport({ id, cluster: 'test', ports: { ...ports, main: parentPort! } });
const lines = new Lines();
const node = await RaftNode.open<number>({
  transport,
  journal: new MemoryJournal(),
  stateMachine: lines,
  members: Object.fromEntries(members.map((member) => [member, null])),
  electionTimeoutMs: 150,
});
openRequests(transport.channel('lines'), {
  clock: systemClock,
  handler: (body) => (typeof body === 'string' ? node.propose(new TextEncoder().encode(body)) : lines.lines),
});
transport.channel('life').listen({
  message() {
    throw new Error('told to fail');
  },
  peer: (peer, up) => {
    if (peer === 'main' && !up) void node.close().then(() => transport.close());
  },
});
