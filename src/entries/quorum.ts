/**
 * Quorum systems: define which members must agree, count votes, find the committed index, and send requests to a
 * quorum. Pure functions, except `gather` and its helpers.
 *
 * @module quorum
 */
export { and, choose, dual, formatSystem, MAX_QUORUM_PARTS, or } from '../quorum/system.ts';
export type { Part, QuorumSystem } from '../quorum/system.ts';
export { reached } from '../quorum/reached.ts';
export { majority, majoritySize } from '../quorum/majority.ts';
export { dissemination, grid, hierarchical, joint, masking, tree, wall, weighted } from '../quorum/systems.ts';
export { fastPaxos, fastPaxosSizes, flexible, readWrite, readWriteCounts, readWriteGrid } from '../quorum/pairs.ts';
export type { FastPaxosSizes, FlexibleSystem, ReadWriteSystem } from '../quorum/pairs.ts';
export { disjointQuorums, DisjointQuorumsError, requireIntersection } from '../quorum/intersection.ts';
export { committedIndex, isQuorum, tally, type VoteResult } from '../quorum/decide.ts';
export { gather, QuorumNotReachedError } from '../quorum/gather.ts';
export type {
  Gathered,
  GatherOptions,
  MemberRequest,
  QuorumOptions,
  QuorumRequestOptions,
  WithAsyncAccepts,
} from '../quorum/gather.ts';
export { readRepair, type ReadRepaired, type ReadRepairOptions } from '../quorum/read-repair.ts';
export { sloppyQuorum, type Held, type SloppyQuorumOptions } from '../quorum/sloppy.ts';
export { Hints, type Hint, type HintsOptions, type HintsStatus } from '../quorum/hints.ts';
export { OverloadedError } from '../core/errors.ts';
