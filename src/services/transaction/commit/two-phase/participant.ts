import type { NodeId } from '../../../../core/node-id.ts';
import { Role } from '../looping-machine.ts';
import { mayHaveForgotten, outcomeOf, recordWitnessed } from '../outcomes.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from '../participant.ts';
import { hasJournalId } from './identity.ts';
import type { Attempt, TwoPhaseMessage, TwoPhaseRecord } from './messages.ts';
import type { ResolvedTwoPhaseOptions } from './options.ts';
import {
  participantEntry,
  mayBeInLog,
  twoPhaseOutcome,
  type TwoPhaseParticipantEntry,
  type TwoPhaseState,
} from './state.ts';

/**
 * The maximum number of transactions in one `settle` message, which asks the coordinator which of them can be
 * forgotten.
 */
export const MAX_SETTLED = 1000;

/**
 * A participant of two-phase commit. After voting yes it never decides on its own. It asks the coordinator and the
 * other participants, which may know the decision, or may not have voted yet and can still refuse.
 *
 * A read-only voter writes nothing and forgets the transaction. It therefore cannot know later whether it voted, and
 * must not refuse when a peer asks, because others may have committed. A single journal record marks the node as a
 * possible read-only voter.
 *
 * `state.joined` holds the transactions in which this node participates.
 */
export class TwoPhaseParticipant extends Role<TwoPhaseState, ResolvedTwoPhaseOptions, TwoPhaseMessage, TwoPhaseRecord> {
  #openCount = Object.keys(this.state.joined).length;

  /** Handles the coordinator's vote request. */
  onPrepare(coordinator: NodeId, { transaction, attempt, participants }: TwoPhaseMessage & { type: 'prepare' }): void {
    const entry = this.state.joined[transaction];
    if (entry?.phase === 'preparing' && isSoleParticipant(entry)) return; // an earlier attempt may still commit
    if (entry === undefined && !this.#isFull && !this.#hasFinished(transaction)) {
      this.#join(transaction, participantEntry({ attempt, coordinator }, 'preparing', participants));
      this.effects.outputImmediately({ type: 'prepare', transaction });
    } else if (entry?.phase === 'committed' && participants.length === 1) {
      this.effects.send(coordinator, { type: 'committed', transaction, attempt: entry.attempt });
    } else if (entry?.attempt !== attempt || entry.phase === 'refused' || entry.phase === 'aborted') {
      this.#declineAttempt(coordinator, { transaction, attempt });
    } else if (entry.phase === 'prepared') {
      this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote: 'yes' });
    }
  }

  /** Handles the local resource's vote. */
  onLocalVote(transaction: string, vote: Vote): void {
    const entry = this.state.joined[transaction];
    if (entry?.phase !== 'preparing') return;
    const { attempt, coordinator, participants } = entry;
    if (vote === 'yes' && isSoleParticipant(entry)) {
      this.#commit(transaction, entry); // this node decides, so it persists the decision before the resource commits
      return this.effects.send(coordinator, { type: 'committed', transaction, attempt });
    }
    if (vote === 'yes') {
      entry.phase = 'prepared';
      this.effects.write({ type: 'prepared', transaction, attempt, coordinator, participants });
    } else if (vote === 'read-only') {
      this.#leave(transaction);
      if (!this.state.votesReadOnly) this.effects.write({ type: 'read-only' });
      this.state.votesReadOnly = true;
    } else {
      entry.phase = 'aborted';
      this.#end(transaction, entry, 'aborted');
      return this.#declineAttempt(coordinator, { transaction, attempt });
    }
    this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote });
  }

  /** Handles a decision received from another node. */
  onDecision(from: NodeId, { transaction, attempt, decision }: TwoPhaseMessage & { type: 'decision' }): void {
    const entry = this.state.joined[transaction];
    if (entry === undefined && decision === 'committed') {
      return this.effects.send(from, { type: 'ack', transaction, attempt, decision, heuristic: null });
    }
    if (this.#hasFinished(transaction)) return;
    if (entry === undefined) return this.#abortUnprepared(transaction, from, attempt);
    if (entry.attempt !== attempt) return;
    const { phase, isEnding } = entry;
    if (phase === 'prepared' && decision === 'committed') this.#commit(transaction, entry);
    else if (phase === 'committed' && !isEnding) this.#acknowledge(transaction, entry, null);
    else if (decision === 'aborted' && (phase === 'prepared' || phase === 'preparing')) {
      if (phase === 'prepared') this.effects.write({ type: 'forgotten', transactions: [transaction] });
      entry.phase = 'aborted';
      this.#end(transaction, entry, 'aborted');
    }
  }

  /** Called when the local resource has committed or aborted. */
  onLocalEnd(transaction: string, heuristic: HeuristicOutcome | null): void {
    const entry = this.state.joined[transaction];
    if (!entry?.isEnding) return;
    entry.isEnding = false;
    if (entry.phase === 'aborted') this.#leave(transaction);
    const isAwaited = entry.phase === 'committed' && !isSoleParticipant(entry);
    if (heuristic !== null || isAwaited) this.#acknowledge(transaction, entry, heuristic);
  }

  /** Ends a transaction whose decision is lost as the operator has chosen. */
  onOperatorDecision(transaction: string, decision: CommitDecision): void {
    const entry = this.state.joined[transaction];
    if (entry?.phase !== 'prepared') return;
    this.onDecision(entry.coordinator, { type: 'decision', transaction, attempt: entry.attempt, decision });
  }

  /**
   * Answers an in-doubt participant's request for the decision (cooperative termination). A node without a record stays
   * silent: it may have committed, and then lost its journal.
   */
  onInquiry(from: NodeId, { transaction, attempt, coordinator }: TwoPhaseMessage & { type: 'ask' }): void {
    const entry = this.state.joined[transaction];
    if (entry?.attempt !== attempt || entry.phase === 'prepared') return;
    const { phase } = entry;
    if (phase === 'preparing') {
      if (mayBeInLog(this.state, attempt) || !this.#mayRefuse) return;
      const refused = (this.state.joined[transaction] = participantEntry({ attempt, coordinator }, 'refused'));
      this.effects.write({ type: 'refused', transaction, attempt, coordinator });
      this.#end(transaction, refused, 'aborted');
    }
    const decision = phase === 'committed' ? 'committed' : 'aborted';
    this.effects.send(from, { type: 'decision', transaction, attempt, decision });
  }

  /**
   * Handles a transaction that the resource had prepared at startup. Without a journal record the node never voted, so
   * it aborts.
   */
  onRecovered(transaction: string): void {
    const { joined: entries, id } = this.state;
    const phase = entries[transaction]?.phase;
    if (phase === 'prepared' || phase === 'committed') return;
    if (phase === undefined) this.#abortUnprepared(transaction, id, 0);
    else this.#end(transaction, entries[transaction]!, 'aborted');
  }

  /** Reapplies the commits in the journal, because the resource may not have carried them out before the restart. */
  override start(): void {
    for (const [transaction, entry] of Object.entries(this.state.joined)) {
      entry.rounds = 1;
      if (entry.phase === 'committed') this.#end(transaction, entry, 'committed');
    }
  }

  /**
   * Requests the decisions of in-doubt transactions, and asks the coordinators which finished transactions can be
   * forgotten.
   */
  onRetryRound(): void {
    const finished = new Map<NodeId, string[]>();
    for (const [transaction, entry] of Object.entries(this.state.joined)) {
      const { phase, isEnding, rounds, attempt, coordinator } = entry;
      entry.rounds = Math.min(rounds + 1, this.options.maxRounds);
      if (rounds === 0 || isEnding) continue;
      if (phase === 'prepared') this.#requestDecision(transaction, entry);
      else if (phase === 'committed' && isSoleParticipant(entry)) {
        this.effects.send(coordinator, { type: 'committed', transaction, attempt });
      } else if (phase === 'committed' || phase === 'refused') {
        finished.getOrInsert(coordinator, []).push(transaction);
      }
    }
    for (const [coordinator, transactions] of finished) {
      for (let i = 0; i < transactions.length; i += MAX_SETTLED) {
        this.effects.sendImmediately(coordinator, {
          type: 'settle',
          transactions: transactions.slice(i, i + MAX_SETTLED),
        });
      }
    }
  }

  /**
   * Forgets the transactions that their coordinator reports as finished on all participants. If one is still in doubt
   * here, the coordinator has lost its decision.
   */
  onSettled(from: NodeId, transactions: readonly string[]): void {
    for (const transaction of transactions) {
      const entry = this.state.joined[transaction];
      if (entry?.phase === 'prepared' && entry.coordinator === from)
        this.effects.outputImmediately({ type: 'undecidable', transaction });
    }
    const finished = transactions.filter((transaction) => {
      const entry = this.state.joined[transaction];
      const isRetained = entry?.phase === 'committed' || entry?.phase === 'refused';
      return isRetained && !entry.isEnding && entry.coordinator === from;
    });
    if (finished.length === 0) return;
    for (const transaction of finished) {
      if (this.state.joined[transaction]?.phase === 'committed') recordWitnessed(this.state, transaction, 'committed');
      this.#leave(transaction);
    }
    this.effects.write({ type: 'forgotten', transactions: finished });
  }

  /**
   * Whether this node may abort a transaction for which it has no recorded vote, when an in-doubt peer asks about it.
   * That is unsafe if the node may have voted and kept no record. Read-only votes leave no record. With a decision log,
   * records are dropped earlier, and the peer can always ask a coordinator instead.
   */
  get #mayRefuse(): boolean {
    const { decisions, coordinators } = this.options;
    return !this.state.votesReadOnly && decisions === null && coordinators.length === 0;
  }

  get #isFull(): boolean {
    return this.#openCount >= this.options.maxTransactions;
  }

  #hasFinished(transaction: string): boolean {
    return this.state.joined[transaction] === undefined && outcomeOf(this.state, transaction) !== undefined;
  }

  /** Refuses an attempt, and tells its coordinator whether another attempt may still commit the transaction. */
  #declineAttempt(coordinator: NodeId, refused: Attempt): void {
    const outcome = this.#outcomeOfOtherAttempts(coordinator, refused);
    const forgetful = outcome === 'unknown' && mayHaveForgotten(this.state);
    const proof = { ...(outcome && { outcome }), ...(forgetful && { forgetful }) };
    this.effects.send(coordinator, { type: 'vote', ...refused, vote: 'no', ...proof });
  }

  /** Returns `undefined` if no other attempt can commit once `coordinator` has aborted this one. */
  #outcomeOfOtherAttempts(
    coordinator: NodeId,
    { transaction, attempt }: Attempt,
  ): (TwoPhaseMessage & { type: 'vote' })['outcome'] {
    const { state } = this;
    if (twoPhaseOutcome(state, transaction) === 'committed') return 'committed';
    const other = state.joined[transaction];
    if (other?.phase === 'preparing' || other?.phase === 'prepared') {
      const hasSameDecider = mayBeInLog(state, other.attempt)
        ? mayBeInLog(state, attempt)
        : other.coordinator === coordinator;
      // Work that is still being prepared may turn out to be read-only. A read-only vote leaves no record, so it would
      // not stop another attempt from committing.
      return hasSameDecider && other.phase === 'prepared' ? undefined : 'pending';
    }
    return state.votesReadOnly || mayHaveForgotten(state) ? 'unknown' : undefined;
  }

  #join(transaction: string, entry: TwoPhaseParticipantEntry): void {
    this.state.joined[transaction] = entry;
    this.#openCount++;
  }

  #leave(transaction: string): void {
    delete this.state.joined[transaction];
    this.#openCount--;
  }

  /** Aborts any work of a transaction that this node was never asked to prepare, or that has already ended. */
  #abortUnprepared(transaction: string, coordinator: NodeId, attempt: number): void {
    this.#join(transaction, participantEntry({ attempt, coordinator }, 'aborted'));
    this.#end(transaction, this.state.joined[transaction]!, 'aborted');
  }

  #commit(transaction: string, entry: TwoPhaseParticipantEntry): void {
    const { attempt, coordinator } = entry;
    entry.phase = 'committed';
    entry.rounds = 0;
    this.effects.write({ type: 'committed', transaction, attempt, coordinator, isAlone: isSoleParticipant(entry) });
    this.#end(transaction, entry, 'committed');
  }

  #end(transaction: string, entry: TwoPhaseParticipantEntry, decision: CommitDecision): void {
    entry.isEnding = true;
    const output = { type: 'end', transaction, decision } as const;
    // A commit that this node decided, as the coordinator or the only participant, may not be durable yet.
    const isLocalDecision = isSoleParticipant(entry) || entry.coordinator === this.state.id;
    if (isLocalDecision && decision === 'committed') this.effects.output(output);
    else this.effects.outputImmediately(output);
  }

  #acknowledge(transaction: string, entry: TwoPhaseParticipantEntry, heuristic: HeuristicOutcome | null): void {
    const { attempt, coordinator, phase } = entry;
    const decision = phase === 'committed' ? 'committed' : 'aborted';
    this.effects.send(coordinator, { type: 'ack', transaction, attempt, decision, heuristic });
    if (heuristic === null || coordinator === this.state.id) return;
    const report = { transaction, participant: this.state.id, decision, outcome: heuristic } as const;
    this.effects.output({ type: 'heuristic', report });
  }

  /**
   * Asks the coordinator for the decision. It may only be slow, so the other nodes are asked only after its vote
   * timeout.
   */
  #requestDecision(
    transaction: string,
    { attempt, coordinator, participants, rounds }: TwoPhaseParticipantEntry,
  ): void {
    const { maxRounds } = this.options;
    // If the attempt number embeds a journal id, only the coordinator that owns that journal knows the decision.
    const coordinators = hasJournalId(attempt) ? [] : this.options.coordinators;
    const others = rounds < maxRounds ? [] : [...participants, ...coordinators];
    const inquiry = { type: 'ask', transaction, attempt, coordinator } as const;
    for (const id of new Set([coordinator, ...others])) {
      if (id !== this.state.id || id === coordinator) this.effects.sendImmediately(id, inquiry);
    }
  }
}

function isSoleParticipant({ participants }: TwoPhaseParticipantEntry): boolean {
  return participants.length === 1;
}
