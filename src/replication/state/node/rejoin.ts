/**
 * Implements the option `rejoin`. A member that lost its journal has forgotten its votes, so it is first removed from
 * the cluster, and then added again under the same id.
 */
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import type { Journal } from '../../../core/journal.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { Report, Warner } from '../../../core/report.ts';
import { sleep, withTimeout } from '../../../core/waiting/index.ts';
import type { MemberProblemReason } from '../../../host/log/problems.ts';
import { READY_TIMEOUT_MS } from '../../../host/log/ready.ts';
import type { FileJournal } from '../../../storage/file/file-journal.ts';
import { buildReport, withFrozenJournal } from '../../../storage/file/inspect.ts';
import { nodeFileLayer } from '../../../storage/file/node-file-layer.ts';
import { isJournalFile } from '../../../storage/file/recovery.ts';
import type { ClusterCalls } from '../cluster/calls.ts';
import type { Replica, ReplicaNode } from '../replica.ts';
import { retryUntilDone, type RetryHandle } from './until-done.ts';

/** A member that rejoins under its old id, and its client for the rest of the cluster. */
export interface RejoiningMember {
  readonly id: NodeId;
  readonly address: string;
  readonly cluster: ClusterCalls & { close(): Promise<void> };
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

/**
 * Verifies the cluster name with the other members, before it is written to an empty directory.
 *
 * @throws the errors of `clusterStatus`
 */
export async function checkClusterName({ cluster }: RejoiningMember, directory: string): Promise<void> {
  // Ignore a listing error here: opening the journal reports it later.
  const names = await nodeFileLayer.list(directory).catch(() => []);
  if (!names.some(isJournalFile)) await cluster.clusterStatus();
}

/** Whether a journal has data for a group beyond the first entry, which any start on an empty directory writes. */
export async function hasHistory(journal: Journal, group: string): Promise<boolean> {
  if ((await journal.readCheckpoint(group, 0, 1)) !== null) return true;
  return (await journal.read(group, 2, Infinity, { maxBytes: 0 })).length > 0;
}

/**
 * Removes a member with no history from the cluster, then closes and deletes its journal. After the removal, no
 * decision depends on its lost votes or acknowledgements.
 *
 * @throws QuorateError with code `member-running` while a member with that id is running; the errors of `changeMembers`
 */
export async function removeOldIncarnation(member: RejoiningMember, journal: FileJournal): Promise<void> {
  const { directory } = journal;
  const { groups } = await withFrozenJournal(directory, buildReport);
  if (groups.some(({ lastIndex, checkpoint }) => lastIndex > 1 || checkpoint !== null))
    throw new InvalidOptionError(
      'directory',
      directory,
      'empty when rejoin is set, but it holds the log of another group',
    );
  if (await waitUntilDown(member)) await member.cluster.changeMembers({ type: 'remove', member: member.id });
  await discardJournal(journal);
}

/** Closes a journal and deletes its files. */
export async function discardJournal(journal: FileJournal): Promise<void> {
  const { directory } = journal;
  await journal.close();
  // Delete the metadata file last: without it, any remaining files could not be opened.
  const names = (await nodeFileLayer.list(directory)).filter(isJournalFile);
  for (const name of names.sort((a, b) => Number(a.endsWith('.json')) - Number(b.endsWith('.json'))))
    await nodeFileLayer.remove(join(directory, name));
}

/** Waits until the leader reports the member as down. Returns `false` if the cluster has no such member. */
async function waitUntilDown({ id, cluster, clock }: RejoiningMember): Promise<boolean> {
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
 * Retries until the cluster has made the member a voter again, then closes the client.
 *
 * @param isNew - whether the member was just removed. Otherwise this only completes an interrupted rejoin
 */
export function rejoinAsVoter(member: RejoiningMember, isNew: boolean, report: Report): RetryHandle {
  const { id, address, cluster, clock } = member;
  const attempt = async (signal: AbortSignal): Promise<void> => {
    const { members } = await cluster.clusterStatus({ signal });
    const listed = members.find((candidate) => candidate.id === id);
    // Stop if the member already votes, or if it is missing from the cluster although this process did not remove it.
    if (listed === undefined ? !isNew : listed.voter) return;
    await cluster.changeMembers({ type: 'add', member: { id, address }, role: 'voter' }, { signal });
  };
  const attempts = retryUntilDone(clock, attempt, report);
  const closed = attempts.ended.then(() => cluster.close());
  return { ended: attempts.ended, close: () => attempts.close().then(() => closed) };
}

interface RejoinProgress {
  readonly reporter: Warner;
  readonly clock: Clock;
  /** Whether the member started empty. The log that it fetches still lists its previous incarnation as a voter. */
  readonly isNew: boolean;
  /** Resolves when the member votes again, or closes. */
  readonly regained: Promise<void>;
}

/**
 * Returns a `ready` that also waits until the member votes again, so that the next member can be stopped. If the member
 * is still a learner at the timeout, it only warns, because a learner can serve calls.
 */
export function readyAsVoter(
  replica: Pick<Replica, 'ready'> & { readonly node: ReplicaNode },
  rejoining: RejoinProgress,
): Replica['ready'] {
  const { clock, isNew, regained } = rejoining;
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
      rejoining.reporter.warn(
        'not-ready',
        `${id} serves calls, but does not vote yet; stop no other member until it does`,
      );
    }
  };
}
