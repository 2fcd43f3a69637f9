import type { NodeId } from '../../../../core/node-id.ts';
import { Role } from '../looping-machine.ts';
import type { CommitDecision } from '../participant.ts';
import type { CommitCommand } from '../protocol.ts';
import type { ResolvedThreePhaseOptions } from './options.ts';
import type { ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState } from './state.ts';

/**
 * The coordinator of three-phase commit. It persists nothing, because the participants can end a transaction without
 * it. An entry's `reached` lists the participants that have acknowledged the current phase, and a `pre` message asks a
 * participant to pre-commit.
 */
export class ThreePhaseCoordinator extends Role<
  ThreePhaseState,
  ResolvedThreePhaseOptions,
  ThreePhaseMessage,
  ThreePhaseRecord
> {
  /** Handles a request to commit a transaction. */
  begin({ transaction, attempt, participants }: CommitCommand & { type: 'commit' }): void {
    const { coordinated } = this.state;
    const { maxTransactions: limit } = this.options;
    if (coordinated[transaction] !== undefined) return;
    if (Object.keys(coordinated).length >= limit) {
      return this.effects.outputImmediately({ type: 'refused', transaction, limit });
    }
    coordinated[transaction] = { attempt, participants, phase: 'voting', reached: [], rounds: 0 };
    this.#sendRequests(transaction);
  }

  /**
   * Handles a participant's vote. No participant pre-commits before all have voted yes, so that an abort needs no
   * quorum until then.
   */
  onVote(from: NodeId, { transaction, attempt, vote, outcome, forgetful }: ThreePhaseMessage & { type: 'vote' }): void {
    const entry = this.state.coordinated[transaction];
    if (entry?.attempt !== attempt || entry.phase !== 'voting') return;
    // `pending` means that another attempt may still commit, so do not abort yet. The next retry round asks again.
    if (outcome === 'pending' && entry.reached.length === 0) return;
    if (vote === 'no') return this.#onRefusal(transaction, forgetful);
    if (!entry.reached.includes(from)) entry.reached = [...entry.reached, from];
    if (entry.reached.length < entry.participants.length) return;
    entry.phase = 'pre-committing';
    entry.reached = [];
    entry.rounds = 0;
    this.#sendRequests(transaction);
  }

  /**
   * Handles a participant's phase report (a `standing` message): it has pre-committed, or the participants have already
   * decided.
   */
  onPhaseReport(
    from: NodeId,
    { transaction, attempt, standing: reportedPhase, forgetful }: ThreePhaseMessage & { type: 'standing' },
  ): void {
    const entry = this.state.coordinated[transaction];
    if (entry === undefined) return;
    if (reportedPhase === 'committed') return this.#decide(transaction, reportedPhase);
    if (entry.attempt !== attempt) return;
    if (entry.phase === 'voting' && reportedPhase === 'aborted') return this.#onRefusal(transaction, forgetful);
    if (entry.phase !== 'pre-committing' || reportedPhase !== 'pre-committed') return;
    if (!entry.reached.includes(from)) entry.reached = [...entry.reached, from];
    const { commit } = this.options.quorums(entry.participants.length);
    if (entry.reached.length >= commit) this.#decide(transaction, 'committed');
  }

  /**
   * Resends unanswered requests, and handles timeouts. After requesting pre-commits, the coordinator may no longer
   * abort on its own. If no vote has arrived, it ends this attempt without answering the caller, because an earlier
   * attempt may have committed.
   */
  onRetryRound(): void {
    for (const [transaction, entry] of Object.entries(this.state.coordinated)) {
      const rounds = entry.rounds++;
      // The request was sent less than one retry interval ago.
      if (rounds === 0) continue;
      if (rounds < this.options.maxRounds) this.#sendRequests(transaction);
      else if (entry.phase === 'voting' && entry.reached.length > 0) this.#decide(transaction, 'aborted');
      else if (entry.phase === 'voting') this.#end(transaction, 'aborted');
      else delete this.state.coordinated[transaction]; // the participants decide; the caller gets no answer
    }
  }

  /** A yes proves that the transaction has not committed before. A refusal proves it unless its sender is forgetful. */
  #onRefusal(transaction: string, isForgetful = false): void {
    if (!isForgetful || this.state.coordinated[transaction]!.reached.length > 0)
      return this.#decide(transaction, 'aborted');
    this.#end(transaction, 'aborted');
    this.effects.outputImmediately({ type: 'unproven', transaction });
  }

  #sendRequests(transaction: string): void {
    const { attempt, participants, phase, reached } = this.state.coordinated[transaction]!;
    for (const id of participants) {
      if (reached.includes(id)) continue;
      if (phase === 'voting') this.effects.sendImmediately(id, { type: 'prepare', transaction, attempt, participants });
      else this.effects.send(id, { type: 'pre', transaction, attempt, decision: 'committed' });
    }
  }

  #decide(transaction: string, decision: CommitDecision): void {
    this.#end(transaction, decision);
    this.effects.output({ type: 'decided', transaction, decision });
  }

  /** Sends the decision to the participants and drops the entry, without answering the caller. */
  #end(transaction: string, decision: CommitDecision): void {
    const { attempt, participants } = this.state.coordinated[transaction]!;
    delete this.state.coordinated[transaction];
    for (const id of participants) {
      this.effects.send(id, { type: 'decision', transaction, attempt, decision });
    }
  }
}
