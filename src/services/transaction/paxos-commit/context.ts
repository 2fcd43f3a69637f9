import { addEffect } from '../../../base/core/machine.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { doubled } from '../../../base/waiting/index.js';
import type { EffectsInTheMaking } from '../../../replication/consensus/turn.js';
import type { CommitOutput, JournalLost } from '../commit/protocol.js';
import type { PaxosCommitMessage, PaxosCommitRecord, Roles } from './messages.js';
import type { ResolvedPaxosCommitOptions } from './options.js';
import { forget as forgetIn, newTransaction, type PaxosCommitState, type Transaction } from './state.js';

/** What a machine has at hand when it takes a step. */
export interface PaxosCommit extends EffectsInTheMaking<PaxosCommitMessage, CommitOutput, PaxosCommitRecord> {
  readonly id: NodeId;
  readonly options: ResolvedPaxosCommitOptions;
  readonly state: PaxosCommitState;
  /** What this node tells itself in this step, and what need not wait for the disk. */
  readonly inbox: PaxosCommitMessage[];
  /** The time of this step. */
  now: number;
}

/** How often the time for an answer doubles. */
const MAX_DOUBLINGS = 4;

/** Makes a record durable. */
export function write(pc: PaxosCommit, record: PaxosCommitRecord): void {
  pc.writes = addEffect(pc.writes, record);
  pc.state.writeCount++;
}

/** Sends a message that may leave once all that was written up to now is durable, also if it is for this node. */
export function sendDurably(pc: PaxosCommit, to: NodeId, plain: PaxosCommitMessage): void {
  const { journal } = pc.state;
  const message = journal === undefined ? plain : { ...plain, journal };
  const after = pc.state.writeCount;
  if (to === pc.id) pc.state.toSelf.push({ message, after });
  else pc.messages = addEffect(pc.messages, { to, message, after });
}

/** Sends a message that says nothing that a crash of this node could take back. */
export function sendAtOnce(pc: PaxosCommit, to: NodeId, message: PaxosCommitMessage): void {
  if (to === pc.id) pc.inbox.push(message);
  else pc.messages = addEffect(pc.messages, { to, message, after: 0 });
}

/** Tells the host something that does not depend on the disk of this node. */
export function output(pc: PaxosCommit, told: CommitOutput | JournalLost): void {
  pc.outputs = addEffect(pc.outputs, { output: told as CommitOutput, after: 0 });
}

/**
 * The transaction of a message, which may be the first that this node hears of it. `undefined` when there is no room for it, and
 * when two transactions have one name: then this one is not answered.
 */
export function openTransaction(pc: PaxosCommit, name: string, roles: Roles): Transaction | undefined {
  const known = pc.state.transactions[name];
  if (known !== undefined) return haveSameParticipants(known.roles, roles) ? known : undefined;
  if (pc.state.openCount >= pc.options.maxTransactions) return undefined;
  return addTransaction(pc, name, roles);
}

/** A transaction that is new here. */
export function addTransaction({ state }: PaxosCommit, name: string, roles: Roles): Transaction {
  state.openCount++;
  return (state.transactions[name] = newTransaction(name, roles));
}

function haveSameParticipants({ participants }: Roles, other: Roles): boolean {
  return (
    participants.length === other.participants.length && participants.every((id, i) => id === other.participants[i])
  );
}

/** Forgets a transaction that has ended everywhere, or of which nothing here matters to others. */
export function forget(pc: PaxosCommit, { name, recorded, roles, decision }: Transaction): void {
  const isCommitted = roles.leader === pc.id && decision === 'committed';
  if (recorded) write(pc, { type: 'forgotten', transaction: name, isCommitted });
  forgetIn(pc.state, name, isCommitted);
}

/** Waits for an answer; longer each time, but for votes, where participants must see that the leader is alive. */
export function awaitAnswer(pc: PaxosCommit, { name, attempt, attempts }: Transaction): void {
  const doublings = attempt?.ballot === null ? 0 : Math.min(attempts, MAX_DOUBLINGS);
  wakeIn(pc, name, doubled(pc.options.retryMs, doublings));
}

/** A leader is at work, or may be: this node takes over when it has not heard of one for some time. */
export function awaitLeader(pc: PaxosCommit, { name, attempt, owing }: Transaction): void {
  if (attempt !== null || owing !== null) return; // it leads itself
  wakeIn(pc, name, pc.options.leaderTimeoutMs * (1 + nextRandom(pc.state.random)));
}

function wakeIn(pc: PaxosCommit, name: string, ms: number): void {
  const at = pc.now + ms;
  pc.state.timers[name] = at;
  pc.state.wakeAt = Math.min(pc.state.wakeAt, at);
}
