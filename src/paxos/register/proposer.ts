/**
 * The proposer of CASPaxos. A round decides one batch of changes to a register. The main fields of a `Round` are:
 * - `question`: the request in flight;
 * - `found`: the reported value with the highest ballot;
 * - `holders`: the acceptors that reported that value;
 * - `mustStay`: whether a deleted register must not be garbage-collected yet;
 * - `isOld`: whether the request is due to be resent.
 *
 * A fast path is a promise that came with the previous phase 2, and lets the next round skip phase 1.
 */
import type { NodeId } from '../../core/node-id.ts';
import { tally } from '../../quorum/decide.ts';
import { compareBallots } from '../ballot.ts';
import { applyChanges } from './changes.ts';
import { bytesOf, newBallot, send, type Context } from './context.ts';
import { canRetain, collectIfAllAccepted, isTombstoneWithClients } from './deletion.ts';
import { claimPriority, pauseForContender } from './fairness.ts';
import { contentOf, NOTHING_ACCEPTED, type Acceptance, type OfRegister, type Report } from './messages.ts';
import { hasLargeTable, toPatch } from './patches.ts';
import { fail, finish, retryTimer, type FastPath, type Question, type Round } from './round.ts';
import { promisedFor } from './state.ts';
import { getOwn } from './value.ts';

/** Starts the next round of a register, unless a round is in progress. */
export function startRound(context: Context, key: string): void {
  const { state } = context;
  const round = getOwn(state.rounds, key);
  if (!state.admitted || round === undefined || round.batch.length > 0) return;
  round.batch = round.queue;
  round.queue = [];
  if (round.batch.every(({ kind }) => kind === 'read')) return queryAcceptors(context, key, round, 'read');
  const fastPath = getOwn(state.fastPaths, key);
  delete state.fastPaths[key];
  if (fastPath === undefined || !isUsable(context, key, fastPath)) return prepare(context, key, round);
  if (pauseForContender(context, key, round)) return;
  round.found = fastPath.found;
  round.holders = {};
  propose(context, key, round, { key, ballot: fastPath.ballot! });
}

/** Whether phase 1 can be skipped: a quorum has promised the ballot, and this node has made no later promise. */
function isUsable({ state, options }: Context, key: string, { ballot, votes }: FastPath): boolean {
  if (ballot === null || compareBallots(promisedFor(state, key), ballot) !== 0) return false;
  return tally(options.quorums.phase1, votes) === 'won';
}

/** Phase 1: asks all acceptors for a promise and for their accepted value. */
export function prepare(context: Context, key: string, round: Round): void {
  if (!pauseForContender(context, key, round)) queryAcceptors(context, key, round, 'prepare');
}

function queryAcceptors(context: Context, key: string, round: Round, type: 'read' | 'prepare'): void {
  const ballot = newBallot(context);
  if (ballot === null) return fail(context, key, round, 'exhausted');
  round.found = NOTHING_ACCEPTED;
  round.holders = {};
  const local = getOwn(context.state.registers, key);
  if (local !== undefined && hasLargeTable(local)) round.known = local;
  const known = round.known?.accepted;
  const waitedMs = claimPriority(context, round);
  broadcast(context, round, {
    type,
    item: { key, ballot, ...(known && { known }), ...(waitedMs > 0 && { waitedMs }) },
  });
}

/** Sends a new request to all members, and resets the votes. */
function broadcast(context: Context, round: Round, request: Question): void {
  round.question = request;
  round.votes = {};
  round.isOld = false;
  round.mustStay = false;
  if (round.refusals > 0 || round.isPaused) delete context.state.timers[retryTimer(request.item.key)];
  const bytes = bytesOf(request.item);
  const { patchCredit = {} } = context.state;
  const patch = request.type === 'accept' ? toPatch(request.item, round.found) : undefined;
  for (const member of context.options.members) {
    const credit = patch === undefined ? 0 : (getOwn(patchCredit, member) ?? 0);
    if (credit > 0) patchCredit[member] = credit - 1;
    send(context, member, request.type, credit > 0 ? patch! : request.item, bytes);
  }
}

/** The round whose current request has this reply's ballot, if any. A reply counts only for its own ballot. */
export function roundOf({ state }: Context, { key, ballot }: OfRegister): Round | undefined {
  const round = getOwn(state.rounds, key);
  return compareBallots(round?.question?.item.ballot ?? null, ballot) === 0 ? round : undefined;
}

/** Handles an acceptor's report of its accepted value: the reply to a read or prepare request. */
export function handleReport(context: Context, from: NodeId, report: Report): void {
  const { key, accepted } = report;
  const round = roundOf(context, report);
  if (round === undefined || round.question!.type === 'accept') return;
  // The acceptor left out the content because this node already has it, so fill it in from the local copy.
  if (report.known !== undefined) {
    if (round.known === undefined || compareBallots(round.known.accepted, accepted) !== 0) return;
    report = { ...report, ...contentOf(round.known) };
  }
  round.votes[from] = true;
  const order = compareBallots(accepted, round.found.accepted);
  if (order > 0) round.holders = {};
  if (order > 0 || (order === 0 && report.replies !== undefined)) round.found = { accepted, ...contentOf(report) };
  if (order >= 0) round.holders[from] = true;
  if (accepted === null && round.question!.type === 'read') round.hasEmptyReport = true;
  if (tally(context.options.quorums.phase1, round.votes) !== 'won') return;
  if (round.question!.type === 'prepare') propose(context, key, round, round.question!.item);
  else if (isChosen(context, round) && !mayBeCollected(round)) {
    finish(context, key, round, applyChanges(context, round.found, round.batch).results);
  } else {
    // The read is inconclusive, so run a full round. `finishWatchingReads` may answer it sooner.
    round.watch = { oldest: round.found.accepted };
    prepare(context, key, round);
  }
}

/**
 * Whether the value that a read found may have been deleted since. An acceptor that reports no value may have just
 * garbage-collected the register's tombstone, which a read does not prevent because it asks for no promises. With
 * flexible quorums, all acceptors that replied earlier may have missed that deletion.
 */
function mayBeCollected({ hasEmptyReport, found }: Round): boolean {
  return hasEmptyReport === true && found.accepted !== null;
}

/**
 * Whether the value found is chosen, so that no later read can miss it: a phase 2 quorum has reported the value. Also
 * true if no value was found, because a phase 1 quorum would have reported any chosen value.
 */
function isChosen({ options }: Context, { found, holders }: Round): boolean {
  return found.accepted === null || tally(options.quorums.phase2, holders) === 'won';
}

/** Phase 2: applies the batch to the value with the highest ballot, and proposes the result. */
function propose(context: Context, key: string, round: Round, { ballot }: OfRegister): void {
  const { options } = context;
  const { found, attempts, batch } = round;
  // An earlier attempt that seemed refused or lost may have taken effect. If so, do not apply the batch twice.
  const earlier = attempts.find((attempt) => attempt.round === found.applied[options.id]);
  const changed = earlier ?? applyChanges(context, found, batch);
  const { results } = changed;
  const isNew = earlier === undefined && (changed.value !== found.value || changed.applied !== found.applied);
  if (!isNew && isChosen(context, round) && !needsPhase2(round, earlier !== undefined)) {
    return finish(context, key, round, results);
  }
  round.results = results;
  if (isNew) round.attempts = [...attempts, { round: ballot.round, ...changed }];
  const content = contentOf(isNew ? changed : found);
  const applied = isNew ? { ...changed.applied, [options.id]: ballot.round } : found.applied;
  const next = content.value === null ? null : newBallot(context);
  broadcast(context, round, { type: 'accept', item: { key, ballot, ...content, applied, next } });
  const last = batch.findLast(({ kind }) => kind === 'change' || kind === 'delete') ?? batch[0];
  // A `spread` is the garbage collector's operation that proposes a tombstone again once its retention period is over.
  // If it found a newer tombstone instead, that tombstone has not expired.
  const retained = getOwn(context.state.retained ?? {}, key)?.accepted ?? null;
  const isExpired = last?.kind === 'spread' && compareBallots(retained, found.accepted) === 0;
  round.mustStay = !isExpired && isTombstoneWithClients(content) && canRetain(context);
}

/**
 * Whether phase 2 is needed although the value is chosen and unchanged. There are three cases:
 * - other proposers pause until they see this round's proposal (see `fairness.ts`);
 * - a `spread`, which proposes a tombstone again, needs every member to accept the value;
 * - an earlier attempt is not part of the value, and another proposer could still adopt that attempt unless a higher
 *   ballot is accepted.
 */
function needsPhase2({ batch, attempts, question }: Round, includesAttempt: boolean): boolean {
  if (question?.item.waitedMs !== undefined) return true;
  return batch.some(({ kind }) => kind === 'spread') || (attempts.length > 0 && !includesAttempt);
}

/**
 * Counts a phase 2 vote. The value is chosen once a quorum has voted. Later votes still count as promises of the next
 * ballot.
 */
export function handleAccepted(context: Context, from: NodeId, acceptance: Acceptance): void {
  const { key, ballot, undecided } = acceptance;
  const { state, options } = context;
  const round = roundOf(context, acceptance);
  if (round?.question?.type === 'accept') {
    round.votes[from] = true;
    round.mustStay ||= undecided;
    if (tally(options.quorums.phase2, round.votes) !== 'won') return;
    const proposal = round.question.item;
    state.fastPaths[key] = {
      ballot: proposal.next,
      found: { accepted: ballot, ...contentOf(proposal) },
      votes: round.votes,
      mustStay: round.mustStay,
    };
    finish(context, key, round, round.results);
  }
  const fastPath = getOwn(state.fastPaths, key);
  if (fastPath === undefined || compareBallots(fastPath.found.accepted, ballot) !== 0) return;
  fastPath.votes[from] = true;
  fastPath.mustStay ||= undecided;
  collectIfAllAccepted(context, key, fastPath);
}
