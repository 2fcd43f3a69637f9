/**
 * Quorum systems: define which members must agree, count votes, find the committed index, and send requests to a
 * quorum. Pure functions, except `gather` and its helpers.
 *
 * @module quorum
 */
export { and, choose, dual, formatSystem, MAX_QUORUM_PARTS, or } from '../base/quorum/system.js';
export type { Part, QuorumSystem } from '../base/quorum/system.js';
export { reached } from '../base/quorum/reached.js';
export { majority, majoritySize } from '../base/quorum/majority.js';
export { dissemination, grid, hierarchical, joint, masking, tree, wall, weighted } from '../base/quorum/systems.js';
export {
  fastPaxos,
  fastPaxosSizes,
  flexible,
  readWrite,
  readWriteCounts,
  readWriteGrid,
} from '../base/quorum/pairs.js';
export type { FastPaxosSizes, FlexibleSystem, ReadWriteSystem } from '../base/quorum/pairs.js';
export { disjointQuorums, DisjointQuorumsError, requireIntersection } from '../base/quorum/intersection.js';
export { committedIndex, isQuorum, tally, type VoteResult } from '../base/quorum/decide.js';
export { gather, QuorumNotReachedError } from '../base/quorum/gather.js';
export type {
  Gathered,
  GatherOptions,
  MemberRequest,
  QuorumOptions,
  QuorumRequestOptions,
  WithAsyncAccepts,
} from '../base/quorum/gather.js';
export { readRepair, type ReadRepaired, type ReadRepairOptions } from '../base/quorum/read-repair.js';
export { sloppyQuorum, type Held, type SloppyQuorumOptions } from '../base/quorum/sloppy.js';
export { Hints, type Hint, type HintsOptions, type HintsStatus } from '../base/quorum/hints.js';
export { OverloadedError } from '../base/core/errors.js';
