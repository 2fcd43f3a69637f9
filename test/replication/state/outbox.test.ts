import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import type { CommandAnswer } from '../../../src/replication/state/call-result.ts';
import { UpdateSender } from '../../../src/replication/state/updates/outbox.ts';
import { decodePart, type UpdatePart } from '../../../src/replication/state/updates/update.ts';

/** Sends an update in parts of 1000 bytes, of which three fit into the window. */
function sendUpdate(bytes: number) {
  const sent: (UpdatePart & { resolve(answer: CommandAnswer): void; reject(reason: unknown): void })[] = [];
  const sizes = { partBytes: 1000, windowBytes: 3000 };
  const failed = vi.fn();
  const propose = (entry: Uint8Array) =>
    new Promise<CommandAnswer>((resolve, reject) => sent.push({ ...decodePart(entry), resolve, reject }));
  const outbox = new UpdateSender({ epoch: 7, sizes, propose, failed, drained() {} });
  outbox.add(new Uint8Array(bytes));
  outbox.send();
  return { outbox, sent, sizes, failed };
}

it.each([
  [1999, '1000 999!'],
  [2000, '1000 1000!'],
  [2001, '1000 1000 1!'],
])('`UpdateSender` sets `isLast` only on the final part of a %i-byte update', (length, parts) => {
  const { sent } = sendUpdate(length);
  expect(sent.map(({ bytes, isLast }) => `${bytes.length}${isLast ? '!' : ''}`).join(' ')).toBe(parts);
});

it('`UpdateSender` sends one more part of an update each time a part commits', async () => {
  const { outbox, sent } = sendUpdate(100_000);
  for (let done = 0; done < 100; done++) {
    expect([sent.length, outbox.hasCapacity]).toEqual([Math.min(done + 3, 100), done >= 97]);
    sent[done]!.resolve({ type: 'done' });
    await Promise.resolve();
  }
});

it('`UpdateSender` reports an unknown outcome and stops sending if part of an update is refused', async () => {
  const { sent, failed } = sendUpdate(9000);
  sent[1]!.resolve({ type: 'refused', code: 'overloaded' });
  sent[0]!.resolve({ type: 'done' });
  await Promise.resolve();
  expect(failed.mock.calls).toMatchObject([[{ outcome: 'unknown' }, 2]]);
  expect(sent).toHaveLength(3);
});

it.each([
  ['too-large', { partBytes: 501 }, 'replaced'],
  ['overloaded', { windowBytes: 1504 }, 'overloaded'],
])(
  '`UpdateSender` lowers its size limits after part of an update is rejected as %s: %j',
  async (refusal, learned, code) => {
    const { sent, sizes, failed } = sendUpdate(3000);
    sent[2]!.reject(new QuorateError(refusal, 'refused'));
    await Promise.resolve();
    expect([sizes, failed.mock.calls]).toMatchObject([learned, [[{ code }, 3]]]);
  },
);

it('`UpdateSender` has no capacity while its send window is full, even if nothing is queued', () => {
  const { outbox, sizes } = sendUpdate(3000);
  sizes.windowBytes = 3009;
  expect(outbox.hasCapacity).toBe(false);
});

it('`UpdateSender` reports `too-large` without lowering its part size if a tiny update is rejected', async () => {
  const { sent, sizes, failed } = sendUpdate(252);
  sent[0]!.reject(new QuorateError('too-large', 'refused'));
  await Promise.resolve();
  expect([sizes.partBytes, failed.mock.calls]).toMatchObject([1000, [[{ code: 'too-large' }, 1]]]);
});
