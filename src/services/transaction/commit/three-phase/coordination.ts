import type { NodeId } from '../../../../base/core/node-id.js';
import { Role } from '../looping-machine.js';
import type { CommitDecision } from '../participant.js';
import type { CommitCommand } from '../protocol.js';
import type { ResolvedThreePhaseOptions } from './options.js';
import type { ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState } from './state.js';

/**
 * The coordinator of three-phase commit. It persists nothing, because the participants can end a transaction without
 * it.
 */
export class Coordination extends Role<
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
      return this.effects.outputAtOnce({ type: 'refused', transaction, limit });
    }
    coordinated[transaction] = { attempt, participants, phase: 'voting', reached: [], rounds: 0 };
    this.#ask(transaction);
  }

  /**
   * Handles a participant's vote. No participant pre-commits before all have voted yes, so that an abort needs no
   * quorum until then.
   */
  vote(from: NodeId, { transaction, attempt, vote }: ThreePhaseMessage & { type: 'vote' }): void {
    const open = this.state.coordinated[transaction];
    if (open?.attempt !== attempt || open.phase !== 'voting') return;
    if (vote === 'no') return this.#decide(transaction, 'aborted');
    if (!open.reached.includes(from)) open.reached = [...open.reached, from];
    if (open.reached.length < open.participants.length) return;
    open.phase = 'pre-committing';
    open.reached = [];
    open.rounds = 0;
    this.#ask(transaction);
  }

  /** Handles a participant's phase report: it has pre-committed, or the participants have already decided. */
  hear(from: NodeId, { transaction, attempt, standing }: ThreePhaseMessage & { type: 'standing' }): void {
    const open = this.state.coordinated[transaction];
    if (open === undefined) return;
    if (standing === 'committed') return this.#decide(transaction, standing);
    if (open.attempt !== attempt) return;
    if (open.phase === 'voting' && standing === 'aborted') return this.#decide(transaction, standing);
    if (open.phase !== 'pre-committing' || standing !== 'pre-committed') return;
    if (!open.reached.includes(from)) open.reached = [...open.reached, from];
    const { commit } = this.options.quorums(open.participants.length);
    if (open.reached.length >= commit) this.#decide(transaction, 'committed');
  }

  /**
   * Resends unanswered requests, and handles timeouts. After requesting pre-commits, the coordinator may no longer
   * abort on its own. If no vote has arrived, it ends this attempt without answering the caller, because an earlier
   * attempt may have committed.
   */
  round(): void {
    for (const [transaction, open] of Object.entries(this.state.coordinated)) {
      const rounds = open.rounds++;
      if (rounds === 0) continue;
      if (rounds < this.options.maxRounds) this.#ask(transaction);
      else if (open.phase === 'voting' && open.reached.length > 0) this.#decide(transaction, 'aborted');
      else if (open.phase === 'voting') this.#end(transaction, 'aborted');
      else delete this.state.coordinated[transaction]; // the participants decide; the caller gets no answer
    }
  }

  #ask(transaction: string): void {
    const { attempt, participants, phase, reached } = this.state.coordinated[transaction]!;
    for (const id of participants) {
      if (reached.includes(id)) continue;
      if (phase === 'voting') this.effects.sendAtOnce(id, { type: 'prepare', transaction, attempt, participants });
      else this.effects.send(id, { type: 'pre', transaction, attempt, decision: 'committed' });
    }
  }

  #decide(transaction: string, decision: CommitDecision): void {
    this.#end(transaction, decision);
    this.effects.output({ type: 'decided', transaction, decision });
  }

  #end(transaction: string, decision: CommitDecision): void {
    const { attempt, participants } = this.state.coordinated[transaction]!;
    delete this.state.coordinated[transaction];
    for (const id of participants) {
      this.effects.send(id, { type: 'decision', transaction, attempt, decision });
    }
  }
}
