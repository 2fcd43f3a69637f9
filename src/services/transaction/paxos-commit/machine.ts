import { NOTHING, type Effects, type Input, type Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { takeEffects } from '../../../host/consensus/turn.ts';
import type { CommitCommand, CommitOutput } from '../commit/protocol.ts';
import { handleBegin, handlePropose, handleVote } from './acceptor.ts';
import { recordForgetfulPeer, resetTakeoverTimer, type PaxosCommit } from './context.ts';
import {
  announce,
  handleEnd,
  handleForget,
  handleEnded,
  onLocalWorkEnded,
  onOperatorDecision,
  resendDecision,
} from './ending.ts';
import { forgetJournal, recordJournalIdentity, watchJournals } from './journals.ts';
import {
  retryAttempt,
  beginBallot,
  commit,
  handleAccepted,
  handleNoVote,
  handlePromise,
  handleRefused,
} from './leader.ts';
import type { PaxosCommitMessage, PaxosCommitRecord } from './messages.ts';
import type { ResolvedPaxosCommitOptions } from './options.ts';
import { handlePrepare, recover, onLocalVote } from './participant.ts';
import type { PaxosCommitState, Transaction } from './state.ts';

/**
 * One node of Paxos Commit as a {@link Machine}, after "Consensus on Transaction Commit" (Gray and Lamport 2006): see
 * `participant.ts`, `acceptor.ts` and `leader.ts` for the three roles. One Paxos instance chooses each participant's
 * vote, and each message covers all instances of a transaction.
 *
 * It does no I/O. Give `paxosCommit` to a `CommitNode` to run one, and use this to simulate or check it.
 */
export class PaxosCommitMachine implements Machine<
  PaxosCommitMessage,
  CommitCommand,
  CommitOutput,
  PaxosCommitRecord,
  PaxosCommitState
> {
  readonly #pc: PaxosCommit;

  /** Created by `paxosCommit().create`. @internal */
  constructor(id: NodeId, options: ResolvedPaxosCommitOptions, state: PaxosCommitState, identity?: number) {
    this.#pc = { id, options, state, inbox: [], now: 0, ...NOTHING };
    if (identity !== undefined) watchJournals(this.#pc, identity);
  }

  /** A lower bound on the next deadline. */
  get wakeAt(): number {
    return this.#pc.state.wakeAt;
  }

  /** @internal */
  get writesTaken(): number {
    return this.#pc.state.writeCount - this.#pc.writes.length;
  }

  /** Processes one input. */
  step(input: Input<PaxosCommitMessage, CommitCommand>, now: number): void {
    const pc = this.#pc;
    pc.now = now;
    if (input.type === 'message') receive(pc, input.from, input.message);
    else if (input.type === 'command') runCommand(pc, input.command);
    else if (input.type === 'wake') wake(pc);
    else if (input.type === 'stored') pc.state.storedCount = input.upTo;
    else if (pc.options.acceptors.includes(input.id)) onPeerChange(pc, input.id, input.up);
    deliverToSelf(pc);
  }

  /** Returns and clears the pending effects. */
  take(): Effects<PaxosCommitMessage, CommitOutput, PaxosCommitRecord> {
    return takeEffects(this.#pc);
  }

  /** The live state: copy it before the next step, and do not change it. */
  state(): PaxosCommitState {
    return this.#pc.state;
  }
}

/** Updates `state.away`, the list of unreachable acceptors. */
function onPeerChange(pc: PaxosCommit, id: NodeId, up: boolean): void {
  const { state } = pc;
  forgetJournal(pc, id, up);
  const others = state.away.filter((other) => other !== id);
  state.away = up ? others : [...others, id].sort();
}

function receive(pc: PaxosCommit, from: NodeId, message: PaxosCommitMessage): void {
  recordJournalIdentity(pc, from, message);
  if (message.forgetful === true) recordForgetfulPeer(pc);
  switch (message.type) {
    case 'prepare':
      return handlePrepare(pc, from, message);
    case 'vote':
      return message.vote === 'no' ? handleNoVote(pc, from, message.transaction) : handleVote(pc, from, message);
    case 'begin':
      return handleBegin(pc, from, message);
    case 'promise':
      return handlePromise(pc, from, message);
    case 'propose':
      return handlePropose(pc, from, message);
    case 'accepted':
      return handleAccepted(pc, from, message);
    case 'refused':
      return handleRefused(pc, from, message);
    case 'end':
      return handleEnd(pc, from, message);
    case 'ended':
      return handleEnded(pc, from, message);
    case 'forget':
      return handleForget(pc, message);
  }
}

/** Handles a request or a reply from the host. */
function runCommand(pc: PaxosCommit, command: CommitCommand): void {
  switch (command.type) {
    case 'commit':
      return commit(pc, command.transaction, command.participants);
    case 'voted':
      return onLocalVote(pc, command.transaction, command.vote);
    case 'ended':
      return onLocalWorkEnded(pc, command.transaction, command.heuristic);
    case 'found':
      return recover(pc, command.transaction);
    case 'settled':
      return onOperatorDecision(pc, command.transaction, command.decision);
    case 'recorded': // the reply to `record`, which this machine never emits
  }
}

/** Processes the transactions whose timers have expired. */
function wake(pc: PaxosCommit): void {
  const { state } = pc;
  const { timers, transactions } = state;
  state.wakeAt = Infinity;
  for (const name of Object.keys(timers)) {
    const at = timers[name]!;
    if (at > pc.now) {
      state.wakeAt = Math.min(state.wakeAt, at);
      continue;
    }
    timers[name] = Infinity;
    // `-Infinity` marks a transaction that was just restored from the journal.
    if (at === -Infinity) resetTakeoverTimer(pc, transactions[name]!);
    else onTimeout(pc, transactions[name]!);
  }
}

/** Handles an expired timer: a reply is overdue, or the leader has been silent. */
function onTimeout(pc: PaxosCommit, tx: Transaction): void {
  const { attempt, decision, owing: unacknowledged, work } = tx;
  if (unacknowledged !== null) {
    tx.attempts++;
    resendDecision(pc, tx);
  } else if (attempt !== null) retryAttempt(pc, tx);
  else if (decision === null) beginBallot(pc, tx);
  else if (work !== 'ending') announce(pc, tx, []);
}

/** Delivers this node's messages to itself, except those still waiting for a write. */
function deliverToSelf(pc: PaxosCommit): void {
  const { inbox, id, state } = pc;
  const { toSelf } = state;
  for (;;) {
    const next =
      inbox.shift() ?? (toSelf.length > 0 && toSelf[0]!.after <= state.storedCount ? toSelf.shift()!.message : null);
    if (next === null) return;
    receive(pc, id, next);
  }
}
