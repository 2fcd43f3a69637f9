import { describe, expect, it } from 'vitest';
import { emptyContext } from '../../../src/clock/context.ts';
import { decodeDelta, encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import type { PartId } from '../../../src/replication/merge/replica/messages.ts';
import { Removals } from '../../../src/replication/merge/replica/removals.ts';
import {
  IncomingTransfers,
  OutgoingTransfers,
  PART_OVERHEAD_BYTES,
  DROPPED_BACKOFF_MS,
} from '../../../src/replication/merge/replica/transfers.ts';
import { MergeStore } from '../../../src/replication/merge/store.ts';

const delta = encodeDelta({ context: emptyContext(), entries: [] });
const part = (number: number, transfer = 't', isLast = false) => ({ transfer, number, isLast, delta, after: delta });

it('`IncomingTransfers` accepts parts only in order, and rejects a corrupt part', () => {
  const transfers = new IncomingTransfers(Infinity);
  const parts = [part(0), part(0), part(2), part(1, 'u'), part(1), part(0, 'u')];
  expect(parts.map((one) => transfers.add('b', one)?.length ?? 0)).toEqual([1, 0, 0, 0, 2, 1]);
  expect(() => transfers.add('b', { ...part(1, 'u'), delta: Uint8Array.of(255) })).toThrow();
  expect(transfers.add('b', part(1, 'u', true))).toHaveLength(2);
  expect(transfers.nextOf('b')).toBeUndefined();
});

it('`IncomingTransfers` drops the largest transfer when full, and briefly ignores its sender', () => {
  const transfers = new IncomingTransfers(3 * (delta.length + PART_OVERHEAD_BYTES));
  for (const peer of 'bcd') transfers.add(peer, part(0));
  expect(transfers.dropIfFull()).toBeUndefined();
  transfers.add('c', part(1));
  expect([transfers.dropIfFull(), transfers.dropIfFull()]).toEqual(['c', undefined]);
  const taken = [1, 2, 3].map(() => (transfers.tick(DROPPED_BACKOFF_MS / 2), transfers.add('c', part(0)) !== null));
  expect(taken).toEqual([false, false, true]);
});

it('`IncomingTransfers` reports a stalled sender, and drops its transfer 20 s after the last part', () => {
  const transfers = new IncomingTransfers(Infinity);
  for (const peer of 'bcd') transfers.add(peer, part(0));
  const silent = Array.from(
    { length: 21 },
    (_, at) => (transfers.add('c', part(at + 1)), transfers.tick(1000).join('')),
  );
  expect(silent).toEqual(['', ...Array<string>(19).fill('bd'), '']);
  expect([transfers.nextOf('b'), transfers.nextOf('c')]).toEqual([undefined, { transfer: 't', number: 22 }]);
});

describe('an outgoing transfer', () => {
  /** Sets up a sender with five values, one per part. */
  function setup() {
    const store = new MergeStore();
    const write = (key: number) => store.write('a', [key], Uint8Array.of(1), []);
    [1, 2, 3, 4, 5].forEach(write);
    const transfers = new OutgoingTransfers(store, new Removals(store), 'a', 1);
    const ask = (peer: string, asked?: PartId) => transfers.partFor(peer, emptyContext(), asked);
    return { transfers, write, ask };
  }

  it('resends its latest part, and restarts when asked for an unavailable part', () => {
    const { ask } = setup();
    const { transfer } = ask('b');
    expect([1, 2, 3, 3, 2, 9].map((number) => ask('b', { transfer, number }).number)).toEqual([1, 2, 3, 3, 0, 0]);
  });

  it('is replaced by a new transfer once the peer has all its data', () => {
    const { ask, write, transfers } = setup();
    ask('b');
    write(6);
    const next = transfers.partFor('b', { vector: { a: 5 }, beyond: {} }, undefined);
    expect(decodeDelta(next.delta).entries).toMatchObject([{ path: [6] }]);
  });

  it('is abandoned when its peer is silent for more than ten rounds', () => {
    const { ask, transfers } = setup();
    const begun = [...'bcd'].map((peer) => ({ peer, ...ask(peer) }));
    for (let round = 0; round < 10; round++) transfers.tick(2000);
    ask('c');
    transfers.tick(2000);
    expect(begun.map(({ peer, transfer }) => ask(peer, { transfer, number: 1 }).number)).toEqual([0, 1, 0]);
  });
});
