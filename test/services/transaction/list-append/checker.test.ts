import { expect, it } from 'vitest';
import { findAnomalies, type Anomaly, type ListOperation, type ListTransaction } from './checker.ts';

const append = (list: string, value: number): ListOperation => ({ list, append: value });
const read = (list: string, ...values: readonly number[]): ListOperation => ({ list, read: values });
const committed = (...operations: readonly ListOperation[]): ListTransaction => ({ isCommitted: true, operations });
const aborted = (...operations: readonly ListOperation[]): ListTransaction => ({ isCommitted: false, operations });

const histories: [title: string, anomalies: readonly Anomaly[], ...history: ListTransaction[]][] = [
  ['serial transactions', [], committed(append('x', 1), read('x', 1)), committed(append('x', 2), read('x', 1, 2))],
  ['an unobserved aborted write', [], aborted(append('x', 1), read('x', 1)), committed(read('x'))],
  [
    'two transactions that overwrite each other',
    ['G0'],
    committed(append('x', 1), append('y', 1)),
    committed(append('x', 2), append('y', 2)),
    committed(read('x', 1, 2), read('y', 2, 1)),
  ],
  ['a read of an aborted write', ['G1a'], aborted(append('x', 1)), committed(read('x', 1)), committed(read('x'))],
  [
    'a read between two appends of another transaction',
    ['G1b', 'G-single'],
    committed(append('x', 1), append('x', 2)),
    committed(read('x', 1)),
    committed(read('x', 1, 2)),
  ],
  [
    'two transactions that read from each other',
    ['G1c'],
    committed(append('x', 1), read('y', 1)),
    committed(append('x', 2), append('y', 1)),
    committed(read('x', 1, 2)),
  ],
  [
    'read skew',
    ['G-single'],
    committed(append('x', 1), append('y', 1)),
    committed(read('x', 1), read('y')),
    committed(read('y', 1)),
  ],
  [
    'write skew',
    ['G2'],
    committed(read('x'), append('y', 1)),
    committed(read('y'), append('x', 1)),
    committed(read('x', 1), read('y', 1)),
  ],
  ['a lost value', ['lost'], committed(append('x', 1)), committed(read('x'))],
  ['a duplicated value', ['repeated'], committed(append('x', 1)), committed(read('x', 1, 1))],
  [
    'reads that differ in their order',
    ['reordered'],
    committed(append('x', 1)),
    committed(append('x', 2)),
    committed(read('x', 1, 2)),
    committed(read('x', 2, 1)),
  ],
];

it.each(histories)('findAnomalies classifies the history "%s"', (...[, anomalies, ...history]) => {
  expect([...findAnomalies(history)].sort()).toEqual([...anomalies].sort());
});
