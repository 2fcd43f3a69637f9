import { describe, expect, it } from 'vitest';
import { openRequests } from '../../../../src/entries/host.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.js';
import { CheckpointTransfers } from '../../../../src/replication/paxos/multi-paxos/checkpoints.js';
import { resolveNodeOptions } from '../../../../src/replication/paxos/multi-paxos/node-options.js';
import { snapshotHeader } from '../../../../src/replication/paxos/multi-paxos/record-codec.js';
import { noopStateMachine, memoryNodeOptions } from '../../log/house-scenes.js';

describe("fetching a peer's checkpoint", () => {
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const data = snapshotHeader.encode({ index: 4, firstIndex: 5, voteCount: 0, membership });

  it.each([
    ['is gone', null, 'was replaced'],
    ['is older than announced', { sequence: 1, size: data.length, data }, 'ends at 4, before 5'],
    ['arrives in empty chunks', { sequence: 1, size: 9, data: new Uint8Array(0) }, 'other than a piece'],
    ['is malformed', 'text', 'other than a piece'],
  ])('stores nothing when the checkpoint %s', async (_, piece, message) => {
    const network = new MemoryNetwork();
    const parts = memoryNodeOptions('a', ['a'], network);
    const transfers = new CheckpointTransfers(resolveNodeOptions({ ...parts, stateMachine: noopStateMachine }));
    await using other = openRequests(network.transport('b').channel('multi-paxos/checkpoints'), {
      handler: () => piece,
    });
    await expect(other.request('a', 'all')).rejects.toMatchObject({ code: 'malformed' });
    const fetched = transfers.fetch({ type: 'fetchCheckpoint', from: 'b', index: 5, keepFrom: 1, carry: [] }, () => {});
    await expect(fetched).rejects.toThrow(message);
    expect(await parts.journal.readCheckpoint('multi-paxos', 0, 1)).toBeNull();
    transfers.close();
  });
});

it('isSending() stays true for one election timeout after a checkpoint chunk is requested', async () => {
  const network = new MemoryNetwork();
  const clock = new VirtualClock();
  const options = resolveNodeOptions({
    ...memoryNodeOptions('a', ['a'], network),
    clock,
    stateMachine: noopStateMachine,
  });
  const transfers = new CheckpointTransfers(options);
  await using other = openRequests(network.transport('b').channel('multi-paxos/checkpoints'));
  await other.request('a', 0);
  await clock.run(options.paxos.electionTimeoutMs - 1);
  expect(transfers.isSending()).toBe(true);
  await clock.run(1);
  expect(transfers.isSending()).toBe(false);
  transfers.close();
});
