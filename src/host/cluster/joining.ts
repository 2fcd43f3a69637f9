/**
 * The steps by which a server joins a running cluster. A member that lost its journal has forgotten its votes, so it is
 * first removed from the cluster, and then added again under the same id.
 */
import type { Clock } from '../../core/clock.ts';
import { QuorateError, TimeoutError } from '../../core/errors.ts';
import type { Journal } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report, Warner } from '../../core/report.ts';
import { sleep, withTimeout } from '../../core/waiting/index.ts';
import type { MemberProblem, MemberProblemReason } from '../log/problems.ts';
import { READY_TIMEOUT_MS, type ReadyOptions } from '../log/ready.ts';
import type { MembershipRequest, ReplicatedLog, ReplicatedLogStatus } from '../log/replicated-log.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { retryUntilDone, type RetryHandle } from './until-done.ts';

/** The members of a cluster and their problems, as its leader sees them. */
export interface Roster {
  readonly members: readonly { readonly id: NodeId; readonly address: string | null; readonly voter: boolean }[];
  readonly problems: readonly MemberProblem[];
}

/** Derives the roster from the status of a node that is up to date. */
export function rosterOf({ members: voters, addresses, problems = [] }: ReplicatedLogStatus): Roster {
  const members = Object.entries(addresses).map(([id, address]) => ({ id, address, voter: voters.includes(id) }));
  return { members, problems };
}

/** A server that joins or rejoins, and its client for the cluster's leader. */
export interface JoiningMember {
  readonly id: NodeId;
  readonly address: string | null;
  readonly cluster: {
    clusterStatus(options?: CallOptions): Promise<Roster>;
    changeMembers(change: MembershipRequest, options?: CallOptions): Promise<void>;
    close(): Promise<void>;
  };
  readonly clock: Clock;
}

/**
 * How long the leader may take to notice that the previous process is gone, in milliseconds: twice the detection time
 * of TCP transports.
 */
const DOWN_DETECTION_MS = 10_000;

const POLL_MS = 250;

/** Problems that do not mean that a member is down. */
const NON_FATAL_PROBLEMS: readonly MemberProblemReason[] = ['clock-differs', 'version-differs'];

/** Whether a journal has data for a group beyond the first entry, which any start on an empty directory writes. */
export async function hasHistory(journal: Journal, group: string): Promise<boolean> {
  if ((await journal.readCheckpoint(group, 0, 1)) !== null) return true;
  return (await journal.read(group, 2, Infinity, { maxBytes: 0 })).length > 0;
}

/**
 * Removes the member's previous incarnation, if the cluster lists one. Call this before opening the member's node, so
 * that no decision depends on the votes and acknowledgements that the member has lost.
 *
 * @throws QuorateError with code `member-running` while a member with that id is running; the errors of `changeMembers`
 */
export async function removeFormerMember(member: JoiningMember): Promise<void> {
  if (await waitUntilDown(member)) await member.cluster.changeMembers({ type: 'remove', member: member.id });
}

/** Waits until the leader reports the member as down. Returns `false` if the cluster has no such member. */
async function waitUntilDown({ id, cluster, clock }: JoiningMember): Promise<boolean> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const { members, problems } = await cluster.clusterStatus();
    const former = members.find((member) => member.id === id);
    if (former === undefined) return false;
    if (
      problems.some(
        ({ member, reason, isRunning }) => member === id && !isRunning && !NON_FATAL_PROBLEMS.includes(reason),
      )
    )
      return true;
    if (waitedMs >= DOWN_DETECTION_MS) {
      const problem = `member ${id} is still running at ${former.address ?? 'an unknown address'}`;
      throw new QuorateError('member-running', `${problem}; stop it before another process rejoins as ${id}`);
    }
    await sleep(clock, POLL_MS);
  }
}

/**
 * Retries until the cluster has made the member a voter, then closes the client.
 *
 * @param isNew - whether the member has no log yet. Otherwise this only completes an interrupted join
 */
export function joinAsVoter(member: JoiningMember, isNew: boolean, report: Report): RetryHandle {
  const { id, address, cluster, clock } = member;
  const attempt = async (signal: AbortSignal): Promise<void> => {
    const { members } = await cluster.clusterStatus({ signal });
    const listed = members.find((candidate) => candidate.id === id);
    // Stop if the member already votes, or if it is missing from the cluster although it has a log: it was removed.
    if (listed === undefined ? !isNew : listed.voter) return;
    await cluster.changeMembers({ type: 'add', member: { id, address }, role: 'voter' }, { signal });
  };
  const attempts = retryUntilDone(clock, attempt, report);
  const closed = attempts.ended.then(() => cluster.close());
  return { ended: attempts.ended, close: () => attempts.close().then(() => closed) };
}

interface JoinProgress {
  readonly reporter: Warner;
  readonly clock: Clock;
  /** Whether the member started empty. The log that it fetches may still list its previous incarnation as a voter. */
  readonly isNew: boolean;
  /** Resolves when the member votes, or closes. */
  readonly regained: Promise<void>;
}

/**
 * Returns a `ready` that also waits until the member votes, so that the next member can be stopped. If the member
 * is still a learner at the timeout, it only warns, because a learner can serve calls.
 */
export function readyAsVoter(
  replica: { ready(options?: ReadyOptions): Promise<void>; readonly node: Pick<ReplicatedLog, 'status'> },
  joining: JoinProgress,
): (options?: ReadyOptions) => Promise<void> {
  const { clock, isNew, regained } = joining;
  const ready = replica.ready.bind(replica);
  return async (options = {}) => {
    const begunAt = clock.now();
    await ready(options);
    const { id, members } = replica.node.status();
    if (!isNew && members.includes(id)) return;
    const { signal, timeoutMs = READY_TIMEOUT_MS } = options;
    const limit = { clock, signal, timeoutMs: Math.max(0, begunAt + timeoutMs - clock.now()), what: 'the leader' };
    try {
      // The second `ready` waits until this member has applied the change.
      await withTimeout(limit, (timeoutSignal) =>
        regained.then(() => ready({ signal: timeoutSignal, timeoutMs: Infinity })),
      );
    } catch (error) {
      if (signal?.aborted === true || !(error instanceof TimeoutError)) throw error;
      joining.reporter.warn(
        'not-ready',
        `${id} serves calls, but does not vote yet; stop no other member until it does`,
      );
    }
  };
}
