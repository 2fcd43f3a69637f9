import { expect, it } from 'vitest';
import { emptyContext } from '../../../src/base/clock/context.js';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.js';
import { IncomingTransfers, PART_BYTES, PAUSE_MS } from '../../../src/replication/merge/replica/transfers.js';

const delta = encodeDelta({ context: emptyContext(), entries: [] });
const part = (number: number, transfer = 't', isLast = false) => ({ transfer, number, isLast, delta, after: delta });

it('takes the parts of one transfer in order, and no damaged one', () => {
  const transfers = new IncomingTransfers(Infinity);
  const parts = [part(0), part(0), part(2), part(1, 'u'), part(1), part(0, 'u')];
  expect(parts.map((one) => transfers.add('b', one)?.length ?? 0)).toEqual([1, 0, 0, 0, 2, 1]);
  expect(() => transfers.add('b', { ...part(1, 'u'), delta: Uint8Array.of(255) })).toThrow();
  expect(transfers.add('b', part(1, 'u', true))).toHaveLength(2);
  expect(transfers.nextOf('b')).toBeUndefined();
});

it('drops the largest transfer when all together are too large, and pauses its sender', () => {
  const transfers = new IncomingTransfers(3 * (delta.length + PART_BYTES));
  for (const peer of 'bcd') transfers.add(peer, part(0));
  expect(transfers.dropIfFull()).toBeUndefined();
  transfers.add('c', part(1));
  expect([transfers.dropIfFull(), transfers.dropIfFull()]).toEqual(['c', undefined]);
  const taken = [1, 2, 3].map(() => (transfers.tick(PAUSE_MS / 2), transfers.add('c', part(0)) !== null));
  expect(taken).toEqual([false, false, true]);
});

it('names senders that are silent, and forgets them 20 s after their last part', () => {
  const transfers = new IncomingTransfers(Infinity);
  for (const peer of 'bcd') transfers.add(peer, part(0));
  const silent = Array.from(
    { length: 21 },
    (_, at) => (transfers.add('c', part(at + 1)), transfers.tick(1000).join('')),
  );
  expect(silent).toEqual(['', ...Array<string>(19).fill('bd'), '']);
  expect([transfers.nextOf('b'), transfers.nextOf('c')]).toEqual([undefined, { transfer: 't', number: 22 }]);
});
