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
} from '../clock/context.ts';
export type { CausalContext } from '../clock/context.ts';
export { dottedValues, dottedVector, isDottedVersions, mergeDotted, writeDotted } from '../clock/dotted.ts';
export type { DottedVersion, DottedVersions } from '../clock/dotted.ts';
export {
  compareHybridTimestamps,
  decodeHybridTimestamp,
  encodeHybridTimestamp,
  HybridClock,
  isHybridTimestamp,
} from '../clock/hybrid.ts';
export type { HybridClockOptions, HybridTimestamp } from '../clock/hybrid.ts';
export { compareLamportTimestamps, LamportClock } from '../clock/lamport.ts';
export type { LamportClockOptions, LamportTimestamp } from '../clock/lamport.ts';
export {
  compareVectors,
  decodeVector,
  encodeVector,
  incrementVector,
  isVersionVector,
  mergeVectors,
  pruneVector,
} from '../clock/vector.ts';
export type { CausalOrder, VersionVector } from '../clock/vector.ts';
export { MalformedError } from '../core/errors.ts';
