/**
 * Anti-entropy: finds the keys in which two replicas differ, and sends almost nothing for keys that are equal.
 *
 * @module merge/ranges
 */
export { answerComparison, beginComparison } from '../../replication/merge/ranges/compare.js';
export type { ComparisonAnswer, ComparisonOptions } from '../../replication/merge/ranges/compare.js';
export type { RangeHash, RangeEntry, RangeSum } from '../../replication/merge/ranges/page.js';
export { RangeSet, type RangePart } from '../../replication/merge/ranges/range-set.js';
