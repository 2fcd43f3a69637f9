import { describe, expect, it } from 'vitest';
import { CachedResult } from '../../../src/host/sessions/cached-result.ts';
import { DEFAULT_LIMITS } from '../../../src/host/sessions/limits.ts';
import { encodeTable } from '../../../src/host/sessions/table-codec.ts';
import { acknowledge, SessionTable } from '../../../src/host/sessions/table.ts';

/** A full table of three sessions, each with the results 2, 3 and 9. */
function fullTable(): SessionTable {
  const table = new SessionTable();
  table.upgradeRules(2);
  table.setLimits({ ...DEFAULT_LIMITS, maxSessions: 3 });
  for (const number of [1, 2, 3]) {
    const { results } = table.open(1000 * number, `client-${number}`, number)!;
    for (const sequence of [2, 3, 9])
      results.set(sequence, CachedResult.fromSnapshot(sequence, sequence, Uint8Array.of(number)));
  }
  table.touch(4321, 1);
  return table;
}

const textOf = (table: SessionTable): string => Buffer.concat([...encodeTable(table)]).toString('hex');

describe('SessionTable.fork', () => {
  it('copies the rules, limits, time, session order and results', () => {
    expect(textOf(fullTable().fork())).toBe(textOf(fullTable()));
  });

  it('leaves the original table untouched when the fork changes', () => {
    const table = fullTable();
    const fork = table.fork();
    expect(fork.open(50_000, 'refused', 4)).toBeNull();
    acknowledge(fork.touch(60_000, 2)!, 9);
    fork.close(70_000, 3);
    expect(textOf(table)).toBe(textOf(fullTable()));
  });
});

it.each([
  [2, [2, 3, 9]],
  [3, [3, 9]],
  [4, [9]],
  [9, [9]],
  [10, []],
])('acknowledging sequence numbers below %i keeps the cached results for %j', (lowest, kept) => {
  const session = fullTable().find(2)!;
  acknowledge(session, lowest);
  expect(
    session.results
      .values()
      .map(({ sequence }) => sequence)
      .sort(),
  ).toEqual(kept);
});
