import { addEffect } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { nextRandom } from '../../../core/random.ts';
import { exponentialMs } from '../../../core/waiting/index.ts';
import type { PendingEffects } from '../../../host/consensus/turn.ts';
import { outcomeOf } from '../commit/outcomes.ts';
import type { CommitOutput, MissingRecords } from '../commit/protocol.ts';
import type { PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.ts';
import type { ResolvedPaxosCommitOptions } from './options.ts';
import {
  FORGETFUL_RECORD,
  isForgetful,
  isUnprovenCommit,
  newTransaction,
  provenOutcome,
  replay,
  type PaxosCommitState,
  type Transaction,
} from './state.ts';

/** The context passed to every Paxos Commit handler: options, state and pending effects. */
export interface PaxosCommit extends PendingEffects<PaxosCommitMessage, CommitOutput, PaxosCommitRecord> {
  readonly id: NodeId;
  readonly options: ResolvedPaxosCommitOptions;
  readonly state: PaxosCommitState;
  /** Messages from this node to itself that are delivered within this step, without waiting for the disk. */
  readonly inbox: PaxosCommitMessage[];
  /** The time of this step. */
  now: number;
}

/** The maximum number of times that the retry timeout doubles. */
const MAX_DOUBLINGS = 4;

/** Makes a record durable. */
export function write(pc: PaxosCommit, record: PaxosCommitRecord): void {
  pc.writes = addEffect(pc.writes, record);
  pc.state.writeCount++;
}

/** Sends a message once all earlier writes are durable, even if it is addressed to this node. */
export function sendDurably(pc: PaxosCommit, to: NodeId, baseMessage: PaxosCommitMessage): void {
  const { journal } = pc.state;
  const message = journal === undefined ? baseMessage : { ...baseMessage, journal };
  const after = pc.state.writeCount;
  if (to === pc.id) pc.state.toSelf.push({ message, after });
  else send(pc, to, message, after);
}

/** Sends a message immediately. It must stay valid if this node crashes. */
export function sendImmediately(pc: PaxosCommit, to: NodeId, message: PaxosCommitMessage): void {
  if (to === pc.id) pc.inbox.push(message);
  else send(pc, to, message, 0);
}

function send(pc: PaxosCommit, to: NodeId, baseMessage: PaxosCommitMessage, after: number): void {
  const message = isForgetful(pc.state) ? { ...baseMessage, forgetful: true } : baseMessage;
  pc.messages = addEffect(pc.messages, { to, message, after });
}

/** Remembers permanently that a peer may have evicted outcomes. */
export function recordForgetfulPeer(pc: PaxosCommit): void {
  if (pc.state.hasForgetfulPeer === true) return;
  write(pc, FORGETFUL_RECORD);
  replay(pc.state, FORGETFUL_RECORD);
}

/** Answers the caller of a transaction that has a decision. */
export function answerCaller(pc: PaxosCommit, transaction: string): void {
  const decision = provenOutcome(pc.state, transaction);
  output(pc, decision === undefined ? { type: 'unproven', transaction } : { type: 'decided', transaction, decision });
}

/** Emits an output without waiting for this node's disk. */
export function output(pc: PaxosCommit, event: CommitOutput | MissingRecords): void {
  pc.outputs = addEffect(pc.outputs, { output: event as CommitOutput, after: 0 });
}

/**
 * Finds or creates the transaction of a message. Returns `undefined`, so that the message is ignored, if
 * `maxTransactions` is reached or a different transaction has the same name.
 */
export function openTransaction(pc: PaxosCommit, name: string, roles: Roles): Transaction | undefined {
  const tx = pc.state.transactions[name];
  if (tx !== undefined) return haveSameParticipants(tx.roles, roles) ? tx : undefined;
  if (pc.state.openCount >= pc.options.maxTransactions) return undefined;
  return addTransaction(pc, name, roles);
}

/** Like {@link openTransaction}, but answers a request about a finished transaction with its outcome instead. */
export function openUnlessFinished(pc: PaxosCommit, from: NodeId, name: string, roles: Roles): Transaction | undefined {
  const decision = outcomeOf(pc.state, name);
  if (decision === undefined) return openTransaction(pc, name, roles);
  sendImmediately(pc, from, { type: 'end', transaction: name, roles, decision });
  return undefined;
}

/** Adds a transaction that is new to this node. */
export function addTransaction({ state }: PaxosCommit, name: string, roles: Roles): Transaction {
  state.openCount++;
  return (state.transactions[name] = newTransaction(name, roles));
}

function haveSameParticipants({ participants }: Roles, other: Roles): boolean {
  return (
    participants.length === other.participants.length && participants.every((id, i) => id === other.participants[i])
  );
}

/**
 * Drops a finished transaction but remembers its outcome, so that a later ballot cannot choose a different outcome. An
 * abort is remembered only if a ballot may have chosen it. An abort caused by a participant's `no` needs no record,
 * because no ballot can then commit.
 */
export function forget(pc: PaxosCommit, tx: Transaction): void {
  const { name, recorded, roles, decision, promised } = tx;
  const unproven = isUnprovenCommit(pc.state, tx);
  // The record's `isCommitted` covers only the commits that this node led. Any other outcome goes into `outcome`.
  const isCommitted = roles.leader === pc.id && decision === 'committed' && !unproven;
  const outcome = !isCommitted && (decision === 'committed' || promised !== null) ? decision : null;
  const record = {
    type: 'forgotten',
    transaction: name,
    isCommitted,
    ...(outcome && { outcome }),
    ...(unproven && { unproven }),
  } as const;
  if (recorded) write(pc, record);
  replay(pc.state, record);
}

/**
 * Sets the retry timer, with exponential backoff. Vote requests do not back off, because participants must see that the
 * leader is alive.
 */
export function setRetryTimer(pc: PaxosCommit, { name, attempt, attempts }: Transaction): void {
  const isCollectingVotes = attempt?.ballot === null;
  const doublings = isCollectingVotes ? 0 : Math.min(attempts, MAX_DOUBLINGS);
  scheduleWake(pc, name, exponentialMs(pc.options.retryMs, doublings));
}

/**
 * Resets the randomized timer after which this node takes over from a silent leader. A node is itself leading while it
 * has an `attempt`, or awaits acknowledgements (`owing`).
 */
export function resetTakeoverTimer(pc: PaxosCommit, { name, attempt, owing: unacknowledged }: Transaction): void {
  if (attempt !== null || unacknowledged !== null) return; // this node is the leader
  scheduleWake(pc, name, pc.options.leaderTimeoutMs * (1 + nextRandom(pc.state.random)));
}

function scheduleWake(pc: PaxosCommit, name: string, ms: number): void {
  const at = pc.now + ms;
  pc.state.timers[name] = at;
  pc.state.wakeAt = Math.min(pc.state.wakeAt, at);
}
