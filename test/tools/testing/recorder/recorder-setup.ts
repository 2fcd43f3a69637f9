import type { Journal, NodeId, Transport } from '../../../../src/entries/core.ts';
import { RaftNode, type RaftNodeOptions } from '../../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import {
  RecordingTransport,
  replayRecording,
  VirtualClock,
  type Recording,
  type ReplayResult,
} from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import type { ZabNode } from '../../../../src/entries/zab.ts';

const members: Record<NodeId, null> = { a: null, b: null, c: null };

export function openNode(
  transport: Transport,
  clock: VirtualClock,
  options: Partial<RaftNodeOptions> = {},
  Node: typeof RaftNode | typeof ZabNode = RaftNode,
): Promise<RaftNode | ZabNode> {
  const stateMachine = { apply: (all: readonly unknown[]) => all.map(() => 'done') };
  const journal: Journal = new MemoryJournal();
  return Node.open({ transport, journal, stateMachine, members, newCluster: true, clock, seed: 7, ...options });
}

/** Records one of three nodes for eight seconds, with proposals and a temporary disconnect from a peer. */
export async function recordedRun(recorded: NodeId, Node?: typeof ZabNode): Promise<Recording> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ latencyMs: 3, clock });
  const transport = new RecordingTransport(network.transport(recorded), { clock });
  const others = Object.keys(members).filter((id) => id !== recorded);
  const nodes = new Map([[recorded, await openNode(transport, clock, {}, Node)]]);
  for (const id of others) nodes.set(id, await openNode(network.transport(id), clock, {}, Node));
  for (let second = 0; second < 8; second++) {
    await clock.run(1000);
    const leader = [...nodes.values()].find((node) => node.status().role === 'leader');
    if (leader !== nodes.get(recorded)) void leader?.propose(Uint8Array.of(second)).catch(() => {});
    if (second === 4) network.disconnect(others[0]!, recorded);
    if (second === 6) network.connect(others[0]!, recorded);
  }
  const recording = transport.recording();
  for (const node of nodes.values()) await node.close();
  return recording;
}

/** Replays a recording against a fresh node. */
export async function replayOnFreshNode(
  recording: Recording,
  options: Partial<RaftNodeOptions> = {},
): Promise<ReplayResult> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const transport = network.transport(recording.node);
  const result = replayRecording(recording, { open: (id) => network.transport(id), clock, normalise: withoutIdentity });
  const node = await openNode(transport, clock, options);
  await clock.run(20_000);
  await node.close();
  return result;
}

/** Drops introduction messages, because a fresh node announces a different journal identity. */
export function withoutIdentity(message: unknown): unknown {
  return String((message as { type?: unknown }).type).startsWith('introduction') ? undefined : message;
}
