/**
 * Anti-entropy: finds the keys in which two replicas differ, and sends almost nothing for keys that are equal.
 *
 * @module merge/ranges
 */
export { answerComparison, beginComparison } from '../../replication/merge/ranges/compare.ts';
export type { ComparisonAnswer, ComparisonOptions } from '../../replication/merge/ranges/compare.ts';
export type { RangeHash, RangeEntry, RangeSum } from '../../replication/merge/ranges/page.ts';
export { RangeSet, type RangePart } from '../../replication/merge/ranges/range-set.ts';
