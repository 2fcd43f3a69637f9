import { expect, it } from 'vitest';
import { changedByOthers, planRepairs, type Change } from '../../../../src/services/transaction/at/changes.ts';
import type { TrackedTable } from '../../../../src/services/transaction/at/dialect.ts';

const table = {} as TrackedTable;

/** The changes of a row through the values in `history`, where "-" is no row. */
function changesOf(history: string, now: string | null): Change[] {
  const image = (row: string, seq: string) => (row === '-' ? null : { seq, row, key: 'k', now });
  return [...history.slice(1)].map((row, at) => ({
    table,
    seq: String(at),
    old: image(history[at]!, String(at)),
    new: image(row, String(at)),
  }));
}

it.each([
  ['abc', 'c', false, []],
  ['abc', 'a', false, []],
  ['abc', 'b', false, ['0', '1']],
  ['ab', null, false, ['0']],
  ['a-', 'z', false, ['0']],
  ['-a', null, false, []],
  ['-a', null, true, ['0']],
])(
  'a row with history %s and current value %s (may be hidden: %s) has the conflicts %j',
  (history, now, mayBeHidden, seqs) => {
    expect(changedByOthers(changesOf(history, now), mayBeHidden)).toEqual(seqs);
  },
);

it.each([
  ['abc', 'c', ['update old 0']],
  ['abc', 'a', []],
  ['abab', 'b', ['update old 2']],
  ['ab-', null, ['insert old 0']],
  ['-ab', 'b', ['delete new 1']],
  ['-a', null, []],
])('a row with history %s and current value %s needs the repairs %j', (history, now, repairs) => {
  expect(
    planRepairs(table, changesOf(history, now)).map(({ kind, at, seqs }) => `${kind} ${at} ${seqs.join()}`),
  ).toEqual(repairs);
});
