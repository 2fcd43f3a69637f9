import type { Rows } from '../parts.ts';

/** Returns two failures in the order that the test covers. */
export type InOrder = <const Value>(worse: Value, milder: Value) => [Value, Value];

/** Tests that run once for each order. */
export type OrderedRows = Rows<[inOrder: InOrder]>;
