/** The contract between a group member and the two ways of speaking Kafka's group protocol. */
import type { RetryOptions } from '../../../base/waiting/index.ts';
import type { GroupMember, StreamInfo } from '../engine.ts';
import type { FetchedOffsets, OffsetCommit } from './commits.ts';
import type { Topics } from './topics.ts';

/** The group that a session joins, and the member that it informs. */
export interface SessionContext {
  readonly topics: Topics;
  readonly stream: StreamInfo;
  readonly groupId: string;
  readonly member: Pick<GroupMember, 'ttlMs' | 'drainMs' | 'report'>;
  readonly retryOptions: RetryOptions;
  /** Called with the member's id as soon as Kafka has given it one. */
  readonly onIdentified: (memberId: string) => void;
  /** Starts the work of a new generation. @param validUntil - the earliest time at which Kafka may expel the member */
  readonly onAssigned: (partitions: readonly number[], validUntil: number) => void;
  readonly onConfirmed: (validUntil: number) => void;
  /** Asks the work on all partitions to end. Resolves when it has ended and is committed, or after `drainMs`. */
  readonly drain: () => Promise<void>;
  /** Aborts the work on all partitions, since other members may have them. */
  readonly onExpelled: (reason: string) => void;
}

/** A member's stay in its group, through any number of rebalances. It begins to join when it is created. */
export interface GroupSession {
  /** A signal that aborts when the session ends, with the cause as its reason. */
  readonly signal: AbortSignal;
  fail(error: unknown): void;
  /** Commits under the generation that is current at the call. */
  commit(commit: OffsetCommit): Promise<void>;
  fetchOffsets(): Promise<FetchedOffsets>;
  /** Returns the ids of the group's members. */
  fetchMemberIds(): Promise<readonly string[]>;
  /** Leaves the group. */
  close(): Promise<void>;
}

/** The time between two heartbeats, in milliseconds. */
export function heartbeatMsOf(ttlMs: number): number {
  return Math.floor(Math.min(ttlMs / 6, 1000));
}
