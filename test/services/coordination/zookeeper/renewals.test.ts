import { expect, it } from 'vitest';
import { Renewals } from '../../../../src/services/coordination/zookeeper/renewals.ts';

/** Returns `countedAt` after the given renewals of an 8 s session that was opened at time 0. */
function countedAfter(...times: readonly (readonly [sentAt: number, answeredAt: number])[]): number {
  const renewals = new Renewals(8000, 0);
  for (const [sentAt, answeredAt] of times) renewals.add({ sentAt, answeredAt });
  return renewals.countedAt;
}

it('a response to a session renewal does not by itself advance `countedAt`', () => {
  expect(countedAfter([3000, 3010])).toBe(0);
});

it('a write confirms a session renewal only if it is sent at least a quarter of the TTL later', () => {
  expect(countedAfter([3000, 3010], [5009, 5020])).toBe(0);
  expect(countedAfter([3000, 3010], [5010, 5020])).toBe(3000);
});

it('the latest confirmed renewal determines `countedAt`', () => {
  expect(countedAfter([1000, 1010], [2000, 2010], [3000, 3010], [4500, 4510])).toBe(2000);
});
