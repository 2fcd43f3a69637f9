import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { messagePackCodec } from '../../../src/core/codec/messagepack.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { CheckpointTransfers } from '../../../src/paxos/multi-paxos/checkpoints.ts';
import { resolveNodeOptions } from '../../../src/paxos/multi-paxos/node-options.ts';
import { snapshotHeader } from '../../../src/paxos/multi-paxos/record-codec.ts';
import { noopStateMachine, memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { source } from '../../storage/records.ts';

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

describe('a transfer of several chunks', () => {
  const KIB = 1024;
  const membership = { voters: [{ id: 'a', address: null }], learners: [] };
  const header = snapshotHeader.encode({ index: 4, firstIndex: 5, voteCount: 0, membership });
  const output = { type: 'fetchCheckpoint', from: 'b', index: 4, keepFrom: 1, carry: [] } as const;

  /** Node `a`, and a peer `b` that sends the first 16 KiB of its checkpoint and then stays silent. */
  function setUp({ maxAcceptBytes = 16 * KIB, maxMessageBytes = 1024 * KIB, leader = 'b' } = {}) {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, codec: messagePackCodec() });
    const transport = network.transport('a', { maxMessageBytes });
    const parts = { ...memoryNodeOptions('a'), transport, clock, maxAcceptBytes, stateMachine: noopStateMachine };
    const options = resolveNodeOptions(parts);
    const transfers = new CheckpointTransfers(options, () => leader);
    const data = new Uint8Array(16 * KIB);
    data.set(header);
    const signals: AbortSignal[] = [];
    const peer = openRequests(network.transport('b').channel('multi-paxos/checkpoints'), {
      clock,
      handler: (offset, { signal }) =>
        offset === 0 ? { sequence: 1, size: 64 * KIB, data } : new Promise(() => void signals.push(signal)),
    });
    onTestFinished(() => {
      transfers.close();
      void peer.close();
    });
    const request = async (offset: number) => (await Promise.all([peer.request('a', offset), clock.run(1)]))[0];
    const store = (bytes: number) =>
      parts.journal.checkpoint('multi-paxos', source('x'.repeat(bytes)), { keepFrom: 1, carry: [] });
    return { clock, transfers, signals, request, store, electionTimeoutMs: options.paxos.electionTimeoutMs };
  }

  it.each([
    [1, 16],
    [32, 32],
    [512, 256],
  ])('with a `maxAcceptBytes` of %i KiB has chunks of %i KiB', async (limit, expected) => {
    const { store, request } = setUp({ maxAcceptBytes: limit * KIB });
    await store(300 * KIB);
    expect(await request(0)).toHaveProperty('data.length', expected * KIB);
  });

  it.each([
    [true, 10, [0, 16]],
    [true, 14_000, [0]],
    [false, 16_000, [0]],
    [false, 14_000, [0, 16]],
    [false, 14_000, [16, 0]],
  ])(
    '`isSending()` is %s at %i ms after chunk requests at offsets %j KiB of a 32 KiB checkpoint',
    async (expected, ms, offsets) => {
      const { clock, transfers, store, request } = setUp();
      await store(32 * KIB);
      await clock.run(60_000);
      for (const offset of offsets) await request(offset * KIB);
      await clock.run(ms);
      expect(transfers.isSending()).toBe(expected);
    },
  );

  it('has chunks that fit into a message', async () => {
    const { store, request } = setUp({ maxAcceptBytes: KIB, maxMessageBytes: 12 * KIB });
    await store(32 * KIB);
    expect(((await request(0)) as { data: Uint8Array }).data.length).toBeLessThan(12 * KIB);
  });

  it('is abandoned once the checkpoint is not needed', async () => {
    const { clock, transfers } = setUp();
    const failed = vi.fn();
    let isNeeded = true;
    transfers
      .fetch(
        output,
        () => void (isNeeded = false),
        () => isNeeded,
      )
      .catch(failed);
    await clock.run(10);
    expect(failed.mock.calls).toMatchObject([[{ code: 'closed' }]]);
  });

  it.each([
    ['silent', 'b'],
    ['unreachable', 'c'],
  ])('fails at once when the node closes while the sender is %s', async (_, from) => {
    const { clock, transfers } = setUp();
    const failed = vi.fn();
    transfers.fetch({ ...output, from }, () => {}).catch(failed);
    await clock.run(10);
    transfers.close();
    await clock.run(1);
    expect(failed.mock.calls).toMatchObject([[{ code: 'closed' }]]);
  });

  it('times out early and cancels its requests if the silent sender no longer leads', async () => {
    const { clock, transfers, signals, electionTimeoutMs } = setUp({ leader: 'c' });
    const failed = vi.fn();
    transfers.fetch(output, () => {}).catch(failed);
    await clock.run(10 * electionTimeoutMs);
    expect(failed.mock.calls).toMatchObject([[{ code: 'timeout' }]]);
    expect(new Set(signals.map(({ aborted }) => aborted))).toEqual(new Set([true]));
  });
});
