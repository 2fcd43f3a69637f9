import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { sqliteDatabase, type Database } from '../../../../src/entries/transaction.ts';
import { leaseTable, RangeLeases, rangeOf } from '../../../../src/services/transaction/messages/range-leases.ts';
import { leasedTable } from './leased-table.ts';

const RANGES = Array.from({ length: 16 }, (_, range) => range);

let clock: VirtualClock;
let database: Database;
let relays: RangeLeases[];

beforeEach(async () => {
  clock = new VirtualClock();
  database = sqliteDatabase(new DatabaseSync(':memory:'), { clock });
  await leaseTable(database, 'leases').create();
  relays = ['a', 'b', 'c'].map((name) => new RangeLeases(leasedTable(database), name, 1000));
});

/** Lets some relays renew in turns, and checks after each renewal that no range has two holders. */
async function renew(rounds: number, which = relays, busy: readonly number[] = []): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    clock.advance(347);
    for (const relay of which) {
      await relay.renew((range) => busy.includes(range));
      expect(RANGES.filter((range) => relays.filter((one) => one.has(range)).length > 1)).toEqual([]);
    }
  }
}

const shares = () => relays.map(({ open }) => open.length);

it("a relay hands over a key range only after the range's in-flight messages are sent", async () => {
  await renew(6, relays, [4, 5]);
  expect([shares(), relays[0]!.has(4), relays[0]!.has(5)]).toEqual([[6, 4, 4], true, true]);
  await renew(1);
  expect(shares()).toEqual([6, 5, 5]);
});

it("a frozen relay's ranges move to the other relays, and return when it resumes", async () => {
  await renew(2);
  await renew(5, relays.slice(1));
  expect(shares()).toEqual([0, 8, 8]);
  await renew(3);
  expect(shares()).toEqual([6, 5, 5]);
});

it('a closing relay immediately releases its own ranges, and only those', async () => {
  await renew(2);
  await relays[2]!.release();
  await renew(2, relays.slice(0, 2));
  expect(shares()).toEqual([8, 8, 0]);
});

it('a range lease counts from the start of the renewal request', async () => {
  const renewed = relays[0]!.renew(() => false);
  clock.advance(999);
  await renewed;
  expect(shares()).toEqual([16, 0, 0]);
  clock.advance(1);
  expect(shares()).toEqual([0, 0, 0]);
});

it('each relay that has died is reported once', async () => {
  const onLost = vi.fn();
  relays[0] = new RangeLeases(leasedTable(database), 'a', 1000, { onLost });
  await renew(2);
  await renew(6, relays.slice(0, 1));
  expect([onLost.mock.calls, shares()]).toEqual([
    [['b'], ['c']],
    [16, 0, 0],
  ]);
});

it('a relay that finds a conflicting relay right after joining leaves immediately', async () => {
  const objection = (_: unknown, hasJoined: boolean) => (hasJoined ? new Error('rival') : undefined);
  await expect(new RangeLeases(leasedTable(database), 'd', 1000, { objection }).renew(() => false)).rejects.toThrow(
    'rival',
  );
  await renew(1, relays.slice(0, 1));
  expect(shares()).toEqual([16, 0, 0]);
});

it('keys hash to the same ranges as in earlier versions', () => {
  expect(['a', 'abc', '123456789'].map(rangeOf)).toEqual([3, 2, 6]);
});
