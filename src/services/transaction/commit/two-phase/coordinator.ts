import type { NodeId } from '../../../../core/node-id.ts';
import { Role } from '../looping-machine.ts';
import { recordWitnessed } from '../outcomes.ts';
import type { CommitDecision } from '../participant.ts';
import type { CommitCommand } from '../protocol.ts';
import { identityRecord, isOfAnotherJournal, embedJournalId, USED_LOG_RECORD } from './identity.ts';
import type { Attempt, TwoPhaseMessage, TwoPhaseRecord } from './messages.ts';
import type { ResolvedTwoPhaseOptions } from './options.ts';
import {
  committedAttempt,
  committingEntry,
  finishCommit,
  mayBeInLog,
  twoPhaseOutcome,
  type TwoPhaseCoordinatorEntry,
  type TwoPhaseState,
} from './state.ts';

/**
 * The coordinator of two-phase commit with presumed abort (Mohan, Lindsay, Obermarck 1986). It persists only commit
 * decisions, and presumes that an unknown attempt was aborted.
 *
 * Another node's attempt at the same transaction may commit, so the caller is told `aborted` only with proof: a
 * participant has prepared its work for the aborted attempt, or has discarded it.
 *
 * The effects `send` and `output` wait until earlier journal writes are durable; their `AtOnce` variants do not.
 */
export class TwoPhaseCoordinator extends Role<TwoPhaseState, ResolvedTwoPhaseOptions, TwoPhaseMessage, TwoPhaseRecord> {
  #openCount = Object.keys(this.state.coordinated).length;
  /**
   * True while a write by {@link storeJournalId} or {@link markDecisionLogUsed} is not yet durable. Vote requests
   * wait for it. Their attempt numbers embed the journal id, which must be stored first, or a crash would look like a
   * lost journal.
   */
  hasPendingStartupWrite = false;

  /**
   * Stores the random journal id (`state.journal` in memory, the identity record on disk), to detect a lost journal.
   * Skipped if the journal has an id, or if a decision log holds the decisions. Must be the first write.
   */
  storeJournalId(journalId: number): void {
    if (this.state.journal !== undefined || this.options.decisions !== null) return;
    this.state.journal = journalId;
    this.effects.write(identityRecord(journalId));
    this.hasPendingStartupWrite = true;
  }

  /**
   * Journals that this node uses a decision log. If the log is later removed from the options, the node then knows not
   * to presume that unknown transactions were aborted.
   */
  markDecisionLogUsed(): void {
    const { decisions, coordinators } = this.options;
    if (this.state.usedLog === true || (decisions === null && coordinators.length === 0)) return;
    this.state.usedLog = true;
    this.effects.write(USED_LOG_RECORD);
    this.hasPendingStartupWrite = true;
  }

  /** Handles a request to commit a transaction. */
  begin({ transaction, attempt: randomAttempt, participants }: CommitCommand & { type: 'commit' }): void {
    const entry = this.state.coordinated[transaction];
    if (entry?.phase === 'voting' || entry?.phase === 'recording') return;
    if (twoPhaseOutcome(this.state, transaction) === 'committed') {
      return this.#answerCommitted(transaction);
    }
    const { maxTransactions: limit } = this.options;
    if (this.#openCount >= limit) return this.effects.output({ type: 'refused', transaction, limit });
    const attempt = this.options.decisions === null ? embedJournalId(randomAttempt, this.state.journal) : randomAttempt;
    this.state.coordinated[transaction] = {
      attempt,
      participants,
      phase: 'voting',
      waiting: participants,
      prepared: [],
      rounds: 0,
    };
    this.#openCount++;
    this.#askForVotes({ transaction, attempt }, participants, participants);
  }

  /** Handles a participant's vote. */
  onVote(from: NodeId, { transaction, attempt, vote, outcome, forgetful }: TwoPhaseMessage & { type: 'vote' }): void {
    const entry = this.#find({ transaction, attempt });
    if (entry?.phase !== 'voting') {
      if (vote === 'yes') this.onInquiry(from, { transaction, attempt });
      return;
    }
    if (!entry.waiting.includes(from)) return;
    if (outcome === 'committed') return this.#adoptCommit(transaction, entry);
    // `pending` means that another attempt may still commit, so do not abort yet. The next retry round asks again.
    if (outcome === 'pending' && entry.prepared.length === 0) return;
    entry.waiting = entry.waiting.filter((id) => id !== from);
    if (vote === 'no') entry.isRefused = true;
    if (vote === 'yes') entry.prepared = [...entry.prepared, from];
    // Before reporting an abort, wait for proof that no other attempt can commit, or until all votes have arrived.
    const isProven = (vote === 'no' && outcome === undefined) || entry.prepared.length > 0;
    if (isProven) delete entry.isUnproven;
    else if (forgetful === true) entry.isUnproven = true;
    if (entry.isRefused && (isProven || entry.waiting.length === 0)) {
      delete entry.isInconclusive;
      return this.#abort(transaction, entry);
    }
    if (entry.waiting.length === 0) this.#commit(transaction, entry);
  }

  /**
   * Handles the one-phase commit of a sole participant. The outcome is recorded even if this coordinator has timed out
   * or restarted, because the caller may retry.
   */
  onOnePhaseCommit(from: NodeId, { transaction, attempt }: Attempt): void {
    if (this.state.coordinated[transaction] !== undefined) this.#remove(transaction);
    if (committedAttempt(this.state, transaction) === undefined) {
      this.effects.write({ type: 'ended', transaction, attempt });
      finishCommit(this.state, { transaction, attempt });
    }
    // A remote participant has already made the commit durable, so only a local commit waits for the disk.
    if (from === this.state.id) this.#answerCommitted(transaction);
    else this.effects.outputImmediately({ type: 'decided', transaction, decision: 'committed' });
    this.effects.sendImmediately(from, { type: 'settled', transactions: [transaction] });
  }

  /** Handles a participant's acknowledgement of a commit, or its report of a heuristic outcome. */
  onAck(from: NodeId, ack: TwoPhaseMessage & { type: 'ack' }): void {
    const { transaction, attempt, decision, heuristic } = ack;
    if (heuristic !== null) {
      const report = { transaction, participant: from, decision, outcome: heuristic };
      this.effects.outputImmediately({ type: 'heuristic', report });
    }
    const entry = this.#find({ transaction, attempt });
    if (entry?.phase !== 'committing') return;
    entry.waiting = entry.waiting.filter((id) => id !== from);
    if (entry.waiting.length > 0) return;
    this.effects.write({ type: 'ended', transaction, attempt });
    if (this.options.decisions !== null) this.effects.outputImmediately({ type: 'forget', transaction });
    finishCommit(this.state, { transaction, attempt });
    this.#openCount--;
  }

  /**
   * Handles the winning decision from the decision log, which may be another coordinator's. This node carries out a
   * commit no matter which node began it.
   */
  onDecisionRecorded({ transaction, attempt, decision, participants }: CommitCommand & { type: 'recorded' }): void {
    const entry = this.state.coordinated[transaction];
    if (entry?.phase === 'committing') return;
    if (entry !== undefined && (decision === 'committed' || entry.attempt === attempt)) this.#remove(transaction);
    if (decision === 'committed') {
      this.state.coordinated[transaction] = committingEntry(attempt, participants);
      this.#openCount++;
    }
    for (const id of participants) this.#sendDecision(id, { transaction, attempt }, decision);
    if (decision === 'committed') this.#answerCommitted(transaction);
    else this.#answerAborted(transaction, entry);
  }

  /** Answers an in-doubt participant's request for the decision. */
  onInquiry(from: NodeId, { transaction, attempt }: Attempt): void {
    const entry = this.#find({ transaction, attempt });
    if (entry?.phase === 'voting' || entry?.phase === 'recording') return;
    const isCommitted = entry !== undefined || committedAttempt(this.state, transaction) === attempt;
    if (!isCommitted && isOfAnotherJournal(attempt, this.state.journal)) {
      this.effects.outputImmediately({ type: 'decisionLost', transaction, participant: from });
      return this.effects.sendImmediately(from, { type: 'settled', transactions: [transaction] });
    }
    if (entry === undefined && this.options.decisions !== null) {
      return this.#recordInDecisionLog({ transaction, attempt }, 'aborted', [from]);
    }
    if (!isCommitted && mayBeInLog(this.state, attempt)) {
      return this.effects.outputImmediately({ type: 'logMissing', transaction, participant: from });
    }
    this.#sendDecision(from, { transaction, attempt }, isCommitted ? 'committed' : 'aborted');
  }

  /** Returns the given transactions that have finished on all participants. */
  filterFinished(transactions: readonly string[]): readonly string[] {
    return transactions.filter((transaction) => this.state.coordinated[transaction] === undefined);
  }

  /** Resends unanswered messages, and times out participants that do not vote. */
  onRetryRound(): void {
    const { maxRounds } = this.options;
    for (const [transaction, entry] of Object.entries(this.state.coordinated)) {
      const { attempt, phase, rounds, waiting, participants } = entry;
      entry.rounds = phase === 'voting' ? rounds + 1 : 1;
      if (rounds === 0) continue;
      if (phase === 'recording') continue;
      if (phase === 'committing')
        for (const id of waiting) this.#sendDecision(id, { transaction, attempt }, 'committed');
      else if (rounds < maxRounds) this.#askAgain(transaction, entry);
      else if (participants.length > 1) this.#timeOut(transaction, entry);
      else this.#remove(transaction); // the sole participant may have committed, so the caller's outcome is unknown
    }
  }

  override start(): void {
    for (const entry of Object.values(this.state.coordinated)) entry.rounds = 1;
  }

  #remove(transaction: string): void {
    delete this.state.coordinated[transaction];
    this.#openCount--;
  }

  #find({ transaction, attempt }: Attempt): TwoPhaseCoordinatorEntry | undefined {
    const entry = this.state.coordinated[transaction];
    return entry?.attempt === attempt ? entry : undefined;
  }

  #askForVotes(attempt: Attempt, participants: readonly NodeId[], recipients: readonly NodeId[]): void {
    const send = this.hasPendingStartupWrite ? 'send' : 'sendImmediately';
    for (const id of recipients) this.effects[send](id, { type: 'prepare', ...attempt, participants });
  }

  #commit(transaction: string, entry: TwoPhaseCoordinatorEntry): void {
    const { attempt, prepared } = entry;
    if (prepared.length > 0 && this.options.decisions !== null) {
      entry.phase = 'recording';
      return this.#recordInDecisionLog({ transaction, attempt }, 'committed', prepared);
    }
    if (prepared.length === 0) {
      finishCommit(this.state, { transaction, attempt }); // all participants voted read-only
      this.#openCount--;
    } else {
      this.effects.write({ type: 'decided', transaction, attempt, participants: prepared });
      this.state.coordinated[transaction] = committingEntry(attempt, prepared);
      for (const id of prepared) this.#sendDecision(id, { transaction, attempt }, 'committed');
    }
    this.#answerCommitted(transaction);
  }

  /**
   * Aborts after the vote timeout. If no participant has voted yes, another attempt may still commit, so the
   * participants first get one more retry round to confirm the abort.
   */
  #timeOut(transaction: string, entry: TwoPhaseCoordinatorEntry): void {
    if (entry.prepared.length > 0 || entry.isInconclusive) return this.#abort(transaction, entry);
    entry.isRefused = true;
    entry.isInconclusive = true;
    this.#askAgain(transaction, entry);
  }

  /** Repeats the vote request. A refused attempt is aborted first, so that a slow participant answers immediately. */
  #askAgain(transaction: string, { attempt, participants, waiting, isRefused }: TwoPhaseCoordinatorEntry): void {
    if (isRefused) for (const id of waiting) this.#sendDecision(id, { transaction, attempt }, 'aborted');
    this.#askForVotes({ transaction, attempt }, participants, waiting);
  }

  /** Drops this attempt, because another attempt has committed the transaction. */
  #adoptCommit(transaction: string, { attempt, prepared }: TwoPhaseCoordinatorEntry): void {
    this.#remove(transaction);
    recordWitnessed(this.state, transaction, 'committed');
    for (const id of prepared) this.#sendDecision(id, { transaction, attempt }, 'aborted');
    this.#answerCommitted(transaction);
  }

  /** Aborts a transaction and notifies its participants. Those that voted `no` or `read-only` need no notification. */
  #abort(transaction: string, entry: TwoPhaseCoordinatorEntry): void {
    const { attempt, prepared, waiting } = entry;
    if (this.options.decisions !== null) {
      entry.phase = 'recording'; // another coordinator may have committed the same transaction
      return this.#recordInDecisionLog({ transaction, attempt }, 'aborted', [...prepared, ...waiting]);
    }
    this.#remove(transaction);
    for (const id of [...prepared, ...waiting]) this.#sendDecision(id, { transaction, attempt }, 'aborted');
    this.#answerAborted(transaction, entry);
  }

  #recordInDecisionLog(attempt: Attempt, decision: CommitDecision, participants: readonly NodeId[]): void {
    // This node's own vote may not be durable yet, and the log must not commit without it.
    this.effects.output({ type: 'record', ...attempt, decision, participants });
  }

  #sendDecision(to: NodeId, attempt: Attempt, decision: CommitDecision): void {
    const message = { type: 'decision', ...attempt, decision } as const;
    if (decision === 'committed') this.effects.send(to, message);
    else this.effects.sendImmediately(to, message);
  }

  #answerCommitted(transaction: string): void {
    this.effects.output({ type: 'decided', transaction, decision: 'committed' });
  }

  #answerAborted(transaction: string, entry: TwoPhaseCoordinatorEntry | undefined): void {
    if (entry?.isInconclusive) return;
    if (entry?.isUnproven) this.effects.outputImmediately({ type: 'unproven', transaction });
    else this.effects.outputImmediately({ type: 'decided', transaction, decision: 'aborted' });
  }
}
