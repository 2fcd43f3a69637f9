/**
 * Logical clocks, which tell whether one event came before another or the two were concurrent. Wall clocks cannot tell
 * that.
 *
 * @module clock
 */
export {
  addDots,
  copyContext,
  decodeContext,
  emptyContext,
  encodeContext,
  hasDot,
  isCausalContext,
  mergeContext,
  newestCount,
} from '../base/clock/context.ts';
export type { CausalContext } from '../base/clock/context.ts';
export { dottedValues, dottedVector, isDottedVersions, mergeDotted, writeDotted } from '../base/clock/dotted.ts';
export type { DottedVersion, DottedVersions } from '../base/clock/dotted.ts';
export {
  compareHybridTimestamps,
  decodeHybridTimestamp,
  encodeHybridTimestamp,
  HybridClock,
  isHybridTimestamp,
} from '../base/clock/hybrid.ts';
export type { HybridClockOptions, HybridTimestamp } from '../base/clock/hybrid.ts';
export { compareLamportTimestamps, LamportClock } from '../base/clock/lamport.ts';
export type { LamportClockOptions, LamportTimestamp } from '../base/clock/lamport.ts';
export {
  compareVectors,
  decodeVector,
  encodeVector,
  incrementVector,
  isVersionVector,
  mergeVectors,
  pruneVector,
} from '../base/clock/vector.ts';
export type { CausalOrder, VersionVector } from '../base/clock/vector.ts';
export { MalformedError } from '../base/core/errors.ts';
