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
} from '../base/clock/context.js';
export type { CausalContext } from '../base/clock/context.js';
export { dottedValues, dottedVector, isDottedVersions, mergeDotted, writeDotted } from '../base/clock/dotted.js';
export type { DottedVersion, DottedVersions } from '../base/clock/dotted.js';
export {
  compareHybridTimestamps,
  decodeHybridTimestamp,
  encodeHybridTimestamp,
  HybridClock,
  isHybridTimestamp,
} from '../base/clock/hybrid.js';
export type { HybridClockOptions, HybridTimestamp } from '../base/clock/hybrid.js';
export { compareLamportTimestamps, LamportClock } from '../base/clock/lamport.js';
export type { LamportClockOptions, LamportTimestamp } from '../base/clock/lamport.js';
export {
  compareVectors,
  decodeVector,
  encodeVector,
  incrementVector,
  isVersionVector,
  mergeVectors,
  pruneVector,
} from '../base/clock/vector.js';
export type { CausalOrder, VersionVector } from '../base/clock/vector.js';
export { MalformedError } from '../base/core/errors.js';
