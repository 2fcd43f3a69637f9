import { expect, it } from 'vitest';
import { Renewals } from '../../../../src/services/coordination/zookeeper/renewals.js';

/** What counts after renewals of a session of 8 s that was opened at 0. */
function countedAfter(...times: readonly (readonly [sentAt: number, answeredAt: number])[]): number {
  const renewals = new Renewals(8000, 0);
  for (const [sentAt, answeredAt] of times) renewals.add({ sentAt, answeredAt });
  return renewals.countedAt;
}

it('the answer to a renewal does not prove that the leader has counted it', () => {
  expect(countedAfter([3000, 3010])).toBe(0);
});

it('a renewal counts once a write is answered that was sent a quarter of the TTL after its answer', () => {
  expect(countedAfter([3000, 3010], [5009, 5020])).toBe(0);
  expect(countedAfter([3000, 3010], [5010, 5020])).toBe(3000);
});

it('the last of several proven renewals counts', () => {
  expect(countedAfter([1000, 1010], [2000, 2010], [3000, 3010], [4500, 4510])).toBe(2000);
});
