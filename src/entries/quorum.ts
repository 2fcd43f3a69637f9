/**
 * Quorum systems: define which members must agree, count votes, find the committed index, and send requests to a
 * quorum. Pure functions, except `gather` and its helpers.
 *
 * @module quorum
 */
export { and, choose, dual, formatSystem, MAX_QUORUM_PARTS, or } from '../base/quorum/system.ts';
export type { Part, QuorumSystem } from '../base/quorum/system.ts';
export { reached } from '../base/quorum/reached.ts';
export { majority, majoritySize } from '../base/quorum/majority.ts';
export { dissemination, grid, hierarchical, joint, masking, tree, wall, weighted } from '../base/quorum/systems.ts';
export {
  fastPaxos,
  fastPaxosSizes,
  flexible,
  readWrite,
  readWriteCounts,
  readWriteGrid,
} from '../base/quorum/pairs.ts';
export type { FastPaxosSizes, FlexibleSystem, ReadWriteSystem } from '../base/quorum/pairs.ts';
export { disjointQuorums, DisjointQuorumsError, requireIntersection } from '../base/quorum/intersection.ts';
export { committedIndex, isQuorum, tally, type VoteResult } from '../base/quorum/decide.ts';
export { gather, QuorumNotReachedError } from '../base/quorum/gather.ts';
export type {
  Gathered,
  GatherOptions,
  MemberRequest,
  QuorumOptions,
  QuorumRequestOptions,
  WithAsyncAccepts,
} from '../base/quorum/gather.ts';
export { readRepair, type ReadRepaired, type ReadRepairOptions } from '../base/quorum/read-repair.ts';
export { sloppyQuorum, type Held, type SloppyQuorumOptions } from '../base/quorum/sloppy.ts';
export { Hints, type Hint, type HintsOptions, type HintsStatus } from '../base/quorum/hints.ts';
export { OverloadedError } from '../base/core/errors.ts';
