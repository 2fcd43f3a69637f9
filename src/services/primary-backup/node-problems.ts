/** Explains to operators why a primary-backup cluster has no primary or too few copies, and what to do about it. */
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { MemberProblem } from '../../host/log/problems.ts';
import { voterIdsIn } from '../../raft/leader-log/configuration.ts';
import { lastTerm } from '../../raft/leader-log/log.ts';
import { currentConfiguration } from '../../raft/leader-log/state.ts';
import type { Obstacle } from './messages.ts';
import type { Settings } from './node-options.ts';
import { minCopies } from './options.ts';
import { isRecordOutdated, lacksReportedCommit, promotionObstacle } from './promotion.ts';
import type { PrimaryBackupState } from './state.ts';

/** The inputs from which problem and error messages are built. */
export interface ProblemContext {
  readonly settings: Settings<unknown>;
  readonly state: PrimaryBackupState;
  /** Why the store did not answer. */
  readonly failure: Error | null;
}

type Explanation = Pick<MemberProblem, 'message' | 'remedy'>;

const FORCE_REMEDY =
  'call promote({ force: true }) on the member with the most recent log, which loses the commands that this log lacks (see docs/guide/primary-backup.md)';
const OR_FORCE = `if that cannot be done, ${FORCE_REMEDY}`;

function explain(obstacle: Obstacle, { settings, state, failure }: ProblemContext): Explanation {
  const { key, store, tuning } = settings;
  const { id } = tuning;
  const { inSync = [] } = state.store.record ?? {};
  const others = inSync.filter((member) => member !== id).join(', ');
  switch (obstacle) {
    case 'store':
      return {
        message: `${id} cannot use the key ${key} of the store ${store.engine}: ${failure?.message ?? 'no answer yet'}`,
        remedy: storeRemedy(failure),
      };
    case 'noRecord':
      if (isRecordOutdated(state)) return outdatedRecord(key, id, state);
      return {
        message: `the store has no record under ${key}, though this cluster has run`,
        remedy: `check the options store and key; if the record is lost, stop the former primary and ${FORCE_REMEDY}`,
      };
    case 'notInSync':
      return {
        message: `${id} is not in sync, so it may lack acknowledged commands`,
        remedy: `start ${others}, and check that no other cluster uses the key ${key}; ${OR_FORCE}`,
      };
    case 'oldCopy':
      return {
        message: `the journal of ${id} is older than the record under ${key}`,
        remedy: `start a member that has its own journal, and check that no other cluster uses the key; ${OR_FORCE}`,
      };
    case 'behind':
      if (lacksReportedCommit(state)) return missingCommit(id, state);
      return {
        message: `other members have a more recent log than ${id}`,
        remedy: `let ${listOthers(inSync, id)} take over; ${OR_FORCE}`,
      };
    case 'tooFew':
      return { message: `too few members answer ${id}`, remedy: `start ${others || 'the other members'}; ${OR_FORCE}` };
    case 'primaryAlive':
      return { message: 'the primary is alive', remedy: `call transferLeadership('${id}') on it, which loses nothing` };
    case 'notVoter':
      return {
        message: `${id} is not a voter, or its cluster has not begun`,
        remedy: 'choose another member, or see status().problems',
      };
    case 'busy':
      return {
        message: `${id} is receiving a snapshot, its disk hangs, or it is being promoted already`,
        remedy: 'try again later',
      };
    case 'overtaken':
      return { message: 'another member has taken over meanwhile', remedy: 'see status().leader' };
  }
}

function storeRemedy(failure: Error | null): string {
  if (isQuorateError(failure, 'wrong-cluster'))
    return 'give each cluster its own key, or delete the key if the other cluster is gone for good';
  if (isQuorateError(failure, 'malformed'))
    return 'choose another key, or upgrade this member if a newer version wrote the record';
  return 'repair the store: without it no backup takes over, and the in-sync set cannot change';
}

function outdatedRecord(key: string, id: NodeId, { store }: PrimaryBackupState): Explanation {
  const { epoch, inSync } = store.record!;
  return {
    message: `the store has lost writes: ${id} knows of a newer record under ${key} than that of epoch ${epoch} with ${inSync.join(', ')} in sync`,
    remedy: `start all members, so that they can compare their logs; ${OR_FORCE}`,
  };
}

function missingCommit(id: NodeId, { reported, log }: PrimaryBackupState): Explanation {
  const { by, term, index } = reported!;
  return {
    message: `${by} has a more recent log than ${id}: entry ${index} of epoch ${term} is committed, and the log of ${id} ends at entry ${log.lastIndex} of epoch ${lastTerm(log)}`,
    remedy: `let ${by} take over, by promote() if failover is manual; ${OR_FORCE}`,
  };
}

function listOthers(members: readonly NodeId[], without: NodeId): string {
  return members.filter((member) => member !== without).join(' or ');
}

/** The error for a handover when the backups respond, but cannot take over because they are not in sync. */
export function notInSyncError(backups: readonly NodeId[]): QuorateError {
  const detail = `${backups.join(', ')} ${backups.length === 1 ? 'is' : 'are'} not in sync`;
  return new QuorateError('no-successor', `${detail}; wait for the event inSync, or see status().problems`);
}

/** How many voters must answer after a membership change. */
export function votersNeeded({ settings, state }: Pick<ProblemContext, 'settings' | 'state'>): number {
  return Math.min(minCopies(settings.tuning), state.store.record?.copies ?? 1);
}

/**
 * The error for a membership change that would leave too few voters to commit. Its code is the one that the
 * majority-based protocols use.
 */
export function tooFewVotersError(context: ProblemContext): QuorateError {
  const detail = `the change would leave fewer than ${votersNeeded(context)} voters that answer, too few to commit`;
  const remedy = 'start or add a member first, or use force (--force) if you accept fewer copies or an outage';
  return new QuorateError('no-live-majority', `${detail}; ${remedy}`);
}

/**
 * The error of a failed `promote`. After a store failure the outcome is unknown: the claim may have ended the former
 * primary's epoch.
 */
export function notPromotedError(obstacle: Obstacle, context: ProblemContext): QuorateError {
  const { message, remedy } = explain(obstacle, context);
  const storeDetails = { cause: context.failure, outcome: 'unknown' } as const;
  return new QuorateError('not-promoted', `${message}; ${remedy}`, obstacle === 'store' ? storeDetails : {});
}

/** The cluster-wide problems, as this member sees them. */
export function clusterProblems(context: ProblemContext): MemberProblem[] {
  const { settings, state, failure } = context;
  const member = settings.tuning.id;
  if (!state.admitted) return [];
  const isStoreUnavailable = failure !== null || (state.store.revision === null && state.leader === null);
  if (isStoreUnavailable)
    return [{ member, reason: state.leader === null ? 'no-leader' : 'unreachable', ...explain('store', context) }];
  if (state.leader === null) return [{ member, reason: 'no-leader', ...whyNoPrimary(context) }];
  if (state.leader !== member) return [];
  const copies = state.store.record?.copies ?? Infinity;
  if (copies >= minCopies(settings.tuning)) return slowBackups(context);
  const message = `commands are kept in ${copies} copies, and the options ask for ${minCopies(settings.tuning)}`;
  return [{ member, reason: 'no-majority', message, remedy: 'start or add backups' }];
}

/**
 * Reports the voters that have responded recently (`heardAt`) but are not in sync. The general health checks cover only
 * silent voters.
 */
function slowBackups({ settings: { clock, tuning }, state }: ProblemContext): MemberProblem[] {
  const voters = voterIdsIn(currentConfiguration(state));
  const isOutOfSync = (id: NodeId): boolean => voters.includes(id) && state.store.record?.inSync.includes(id) === false;
  const remedy = `if it lasts, give it a faster disk or link, or raise maxLagMs: it must confirm a command within ${tuning.maxLagMs / 2} ms`;
  return state.peers
    .filter(
      ({ id, round, heardAt }) => isOutOfSync(id) && round > 0 && clock.now() - heardAt < tuning.electionTimeoutMs,
    )
    .map(({ id }) => ({
      member: tuning.id,
      reason: 'no-majority',
      message: `${id} is not in sync, and cannot take over`,
      remedy,
    }));
}

function whyNoPrimary(context: ProblemContext): Explanation {
  const { settings, state } = context;
  const obstacle = promotionObstacle({ state, options: settings.tuning });
  if (obstacle !== null) return explain(obstacle, context);
  if (isRecordOutdated(state)) return explain('noRecord', context);
  const { record } = state.store;
  if (settings.tuning.failover === 'manual' && record !== null && record.primary !== settings.tuning.id) {
    return {
      message: `the primary ${record.primary} is silent`,
      remedy: `start it, or call promote() on ${listOthers(record.inSync, record.primary)}`,
    };
  }
  return {
    message: 'no member is the primary',
    remedy: `a failover takes a few seconds; if it lasts, ${explain('tooFew', context).remedy}`,
  };
}
