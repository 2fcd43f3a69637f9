import { expect, it } from 'vitest';
import type { NodeId, Transport } from '../../src/entries/core.ts';
import { raftCodec } from '../../src/raft/message-codec.ts';
import { intercept } from '../host/requests/intercept.ts';
import { startCluster, write } from './node-cluster.ts';

/** The channel's message size limit, the largest payload that options allow, and a command that nearly fills it. */
const MAX_MESSAGE_BYTES = 60_000;
const PAYLOAD = MAX_MESSAGE_BYTES - 4096;
const LARGE = 'x'.repeat(PAYLOAD - 500);

/** An address of the maximum length. */
const address = (id: NodeId): string => id.padEnd(1024, '.');
const at = (...ids: readonly NodeId[]): { id: NodeId; address: string }[] =>
  ids.map((id) => ({ id, address: address(id) }));

/** Makes the transport drop oversized messages, and counts them. */
function limitMessageSize(transport: Transport): { readonly dropped: number } {
  const codec = raftCodec();
  const counts = { dropped: 0 };
  intercept(transport, 'raft', (_to, message, send) => {
    if (codec.encode(message).length <= MAX_MESSAGE_BYTES) return send();
    counts.dropped++;
    return 'too-large';
  });
  return counts;
}

it.each(['entries', 'a snapshot'])(
  'catching up with %s stays within the message limit when members have long addresses',
  async (what) => {
    const none = { trailingEntries: 0, maxTrailingEntries: 0 };
    const cluster = await startCluster({ maxAppendBytes: PAYLOAD, snapshotChunkBytes: PAYLOAD, ...none });
    const leader = await cluster.leader();
    const sent = limitMessageSize(leader.transport);
    const late = cluster.others(leader.id)[0]!;
    cluster.isolate(late);
    await write(cluster, leader, LARGE);
    const change = { type: 'set', voters: at('a', 'b', 'c'), learners: at('d', 'e', 'f') } as const;
    await cluster.settled(leader.node.changeMembers(change));
    if (what === 'a snapshot') await cluster.settled(leader.node.snapshot());
    cluster.rejoin(late);
    await cluster.until('the late one', () => cluster.get(late).notebook.lines.length === 1);
    expect(sent.dropped).toBe(0);
  },
);
