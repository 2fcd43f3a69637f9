import { isQuorateError, QuorateError, type QuorateErrorOptions } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isError } from '../../core/reason.ts';
import { MAX_MEMBERS } from '../driver/members.ts';
import type { Refusal } from './log-machine.ts';
import type { MemberProblem } from './problems.ts';
import type { CommittedCommand } from './state-machine.ts';

/** This node is not the leader. Code `not-leader`. The request had no effect: send it to `leader`, if that is known. */
export class NotLeaderError extends QuorateError {
  static override get name(): string {
    return 'NotLeaderError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The leader, as far as this node knows. */
  readonly leader: NodeId | null;

  constructor(leader: NodeId | null, options: QuorateErrorOptions = {}) {
    super(
      'not-leader',
      leader === null
        ? 'no leader is known now; try again soon, or see why in status().problems'
        : `this node is not the leader; the leader is ${leader}`,
      options,
    );
    this.leader = leader;
  }

  /** The details that a remote caller receives: the leader. */
  get details(): { readonly leader: NodeId | null } {
    return { leader: this.leader };
  }
}

/** This member was removed from its cluster, and so reaches no leader. Code `not-leader`. */
export function removedMemberError(): NotLeaderError {
  const message = 'this member was removed from its cluster; call another member, or open a session on a LeaderRoute';
  return Object.assign(new NotLeaderError(null), { message });
}

/** Whether a proposal has had no effect because the leader has changed or is changing, so that the next may take it. */
export function isUndelivered(error: unknown): boolean {
  return (
    isQuorateError(error) && error.outcome === 'failed' && /^(?:not-leader|transferring|replaced)$/.test(error.code)
  );
}

/** A command exceeds the size limit of `container`, which is a message or the proposal queue. Code `too-large`. */
export function tooLargeError(bytes: number, limit: number, container: string): QuorateError {
  const detail = `the command has ${bytes} bytes; at most ${limit} fit into ${container}`;
  return new QuorateError('too-large', `${detail}; split it into several`);
}

/** An entry does not fit into a message to one member. Code `too-large`. */
export function tooLargeEntryError({
  member,
  index,
}: {
  readonly member: NodeId;
  readonly index: number;
}): QuorateError {
  const remedy = 'that member gets a snapshot instead; give all members the same maxFrameBytes or maxMessageBytes';
  return new QuorateError('too-large', `entry ${index} does not fit into a message to ${member}, so ${remedy}`);
}

/**
 * Another leader's entry was committed at this proposal's index. Code `replaced`: it was not and will not be applied.
 */
export function replacedError(): QuorateError {
  return new QuorateError('replaced', 'a new leader replaced the proposal before it was committed; propose it again');
}

/** Like {@link replacedError}, for a command whose size may have caused the leader change. */
export function oversizedError(bytes: number): QuorateError {
  const detail = `a new leader replaced the proposal before it was committed; its ${bytes} bytes may be too large for what carries the packets`;
  const remedy = 'if so, split it, and set maxMessageBytes of createTransport below that limit; if not, retry';
  return new QuorateError('replaced', `${detail}: ${remedy}`);
}

/** The node lost track of a proposal. Code `proposal-lost`, outcome `unknown`. */
export function proposalLostError(): QuorateError {
  return unknownOutcomeError('the proposal', 'read the state machine to find out');
}

/** The node can no longer tell whether a membership change succeeded. Code `proposal-lost`, outcome `unknown`. */
export function lostChangeError(): QuorateError {
  return unknownOutcomeError('the membership change', 'look at the members in status()');
}

function unknownOutcomeError(subject: string, advice: string): QuorateError {
  const message = `it is unknown whether ${subject} took effect; ${advice}`;
  return new QuorateError('proposal-lost', message, { outcome: 'unknown' });
}

/** Another membership change is in progress. Code `change-in-progress`. */
export function changeInProgressError(): QuorateError {
  return new QuorateError('change-in-progress', 'another membership change is in progress; wait until it ends');
}

/** A membership change would leave no majority of voters that are known to be alive. Code `no-live-majority`. */
export function noLiveMajorityError(silent: readonly NodeId[], moved: readonly NodeId[]): QuorateError {
  const detail = [
    ...(silent.length > 0 ? [`${silent.join(', ')} cannot be reached`] : []),
    ...(moved.length > 0 ? [`${moved.join(', ')} may not be reachable at the new address`] : []),
  ].join(', and ');
  const firstStep =
    silent.length > 0
      ? `start or remove ${silent.join(', ')} first ("quorate cluster remove ID")`
      : 'move fewer voters at a time';
  const remedy = `${firstStep}, or use force (--force) if you accept that the cluster may stop`;
  return new QuorateError(
    'no-live-majority',
    `the change would leave no live majority of voters: ${detail}; ${remedy}`,
  );
}

/** The target of a leadership transfer does not respond. Code `no-successor`. */
export function silentSuccessorError(id: NodeId): QuorateError {
  return new QuorateError('no-successor', `${id} does not answer, so it cannot lead: start it, or name another voter`);
}

/** The requested list of members is invalid. Code `invalid-change`. */
function invalidChangeError(): QuorateError {
  return new QuorateError(
    'invalid-change',
    `the change is invalid: a cluster needs 1 to ${MAX_MEMBERS} members, each named once, and at least one voter`,
  );
}

/** Converts the reason for which the machine rejected a request into an error. `overloaded` is handled separately. */
export function refusedError(reason: Exclude<Refusal, 'overloaded'>, leader: NodeId | null): QuorateError {
  switch (reason) {
    case 'notLeader':
      return new NotLeaderError(leader);
    case 'transferring':
      return new QuorateError('transferring', 'leadership is being handed over; ask the next leader in a moment');
    case 'changing':
      return changeInProgressError();
    case 'invalidChange':
      return invalidChangeError();
    case 'noSuccessor':
      return new QuorateError('no-successor', 'no voter can take over: name a voter that is up, or start one');
    case 'timeout':
      return new QuorateError(
        'transfer-timeout',
        'no new leader appeared in time; the successor may still become the leader',
        {
          outcome: 'unknown',
        },
      );
  }
}

/** The state machine's `apply` threw or rejected. Code `state-machine`. */
export function applyError(cause: unknown, commands: readonly CommittedCommand[]): QuorateError {
  const [first, last] = [commands[0]!.index, commands.at(-1)!.index];
  const location = first === last ? `entry ${first}` : `one of the entries ${first} to ${last}`;
  const detail = `the state machine threw while applying ${location}: ${isError(cause) ? cause.message : String(cause)}`;
  // The cause already names a remedy.
  if (isQuorateError(cause)) return new QuorateError('state-machine', detail, { cause });
  const remedy = 'every member will fail at that entry: fix the state machine, then restart the servers';
  return new QuorateError('state-machine', `${detail}; ${remedy}`, { cause });
}

/** Another member remembers a different journal for this member. Code `journal-lost`. */
export function journalLostError(id: NodeId, by: NodeId, hasWrittenAlone = false): QuorateError {
  const problem = `${id} has a new journal, but ${by} remembers a different journal for it, so ${id} has forgotten its votes`;
  const loss = hasWrittenAlone ? ' Keep a copy of the new journal: the cluster lacks the writes in it.' : '';
  const remedy = `Put the old journal back. If it is lost, ${rejoinRemedy('lost-disk')}`;
  return new QuorateError('journal-lost', `${problem}.${loss} ${remedy}`);
}

/** The recovery instructions for a member whose journal cannot be trusted. Nodes, members and the CLI share the option. */
export function rejoinRemedy(page: 'lost-disk' | 'old-copy'): string {
  return `restart it on an empty journal with the option rejoin ${seeRecoveryGuide(page)}`;
}

/** A reference to a disaster recovery guide, for error messages. */
export function seeRecoveryGuide(
  page: 'lost-disk' | 'lost-majority' | 'full-disk' | 'old-copy' | 'new-addresses' | 'other-cluster',
): string {
  return `(see docs/guide/disasters/${page}.md)`;
}

/** The leader's log conflicts with an entry that this member has committed. Code `journal-diverged`. */
export function divergedError(id: NodeId, leader: NodeId, index: number): QuorateError {
  const detail = `${id} has committed entry ${index}, and the log of the leader ${leader} lacks it`;
  const reason =
    'a member has run on an old copy of its journal or was promoted with force, and acknowledged commands may be lost';
  const remedy = `keep a copy of the journal of ${id}, which may hold those commands; then ${rejoinRemedy('old-copy')}`;
  return new QuorateError('journal-diverged', `${detail}: ${reason}; ${remedy}`);
}

/** A new voter does not answer. Code `timeout`, outcome `unknown`. */
export function silentVoterError(id: NodeId, timeoutMs: number, problems: readonly MemberProblem[]): QuorateError {
  const problem = problems.find(({ member }) => member === id);
  const reason = problem === undefined ? '' : ` (${problem.message})`;
  const remedy = 'it stays a learner: start it and make the change again, or remove it ("quorate cluster remove ID")';
  const message = `the membership change was abandoned, since ${id} did not answer for ${timeoutMs} ms${reason}; ${remedy}`;
  return new QuorateError('timeout', message, { outcome: 'unknown' });
}
