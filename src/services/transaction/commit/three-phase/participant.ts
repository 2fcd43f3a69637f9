import type { NodeId } from '../../../../core/node-id.ts';
import { Role } from '../looping-machine.ts';
import { mayHaveForgotten } from '../outcomes.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from '../participant.ts';
import type { Attempt } from '../two-phase/messages.ts';
import type { ResolvedThreePhaseOptions } from './options.ts';
import {
  forget,
  isDecided,
  participantEntry,
  wasCommitted,
  type ThreePhaseParticipantEntry,
  type Phase,
  type ThreePhaseMessage,
  type ThreePhaseRecord,
  type ThreePhaseState,
} from './state.ts';

/**
 * A participant of three-phase commit with quorums (Skeen 1982). When the coordinator is silent, each participant may
 * end the transaction: it polls the others for their phases, and gathers a commit or abort quorum. A participant joins
 * only one of the two quorums, permanently, and they overlap, so at most one can form.
 *
 * A `standing` message reports the sender's phase, and `standings` holds the last phase that each peer reported.
 * `state.joined` holds the transactions in which this node participates.
 */
export class ThreePhaseParticipant extends Role<
  ThreePhaseState,
  ResolvedThreePhaseOptions,
  ThreePhaseMessage,
  ThreePhaseRecord
> {
  /** Handles a vote request. Sends no reply while an earlier attempt may still commit. */
  onPrepare(from: NodeId, { transaction, attempt, participants }: ThreePhaseMessage & { type: 'prepare' }): void {
    const entry = this.state.joined[transaction];
    if (wasCommitted(this.state, transaction)) {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'committed' });
    } else if (entry === undefined) {
      if (Object.keys(this.state.joined).length >= this.options.maxTransactions)
        return this.#vote(from, { transaction, attempt }, 'no');
      this.state.joined[transaction] = participantEntry({ attempt, participants }, 'preparing', from);
      this.effects.outputImmediately({ type: 'prepare', transaction });
    } else if (isDecided(entry.phase)) {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: entry.phase, ...this.#forgetful });
    } else if (entry.attempt !== attempt) {
      if (entry.phase === 'preparing')
        this.effects.send(from, { type: 'vote', transaction, attempt, vote: 'no', outcome: 'pending' });
    } else if (entry.phase === 'prepared') this.#vote(from, { transaction, attempt }, 'yes');
  }

  /** Handles the local resource's vote. A `read-only` vote counts as `yes`, so the node takes part to the end. */
  onLocalVote(transaction: string, vote: Vote): void {
    const entry = this.state.joined[transaction];
    if (entry?.phase !== 'preparing') return;
    const { attempt, coordinator } = entry;
    if (vote !== 'no') this.#enterPhase(transaction, entry, 'prepared');
    else {
      // Do not journal the abort: the vote request may be a delayed duplicate for a transaction that has already
      // committed and been cleaned up.
      delete this.state.joined[transaction];
      this.effects.outputImmediately({ type: 'end', transaction, decision: 'aborted' });
    }
    this.#vote(coordinator, { transaction, attempt }, vote === 'no' ? 'no' : 'yes');
  }

  /** Handles a pre-commit or pre-abort request from a node that is gathering a quorum. */
  onPreDecision(from: NodeId, { transaction, attempt, decision }: ThreePhaseMessage & { type: 'pre' }): void {
    const entry = this.state.joined[transaction];
    if (entry?.attempt !== attempt || entry.phase === 'preparing') return;
    this.#joinQuorum(transaction, entry, decision);
    this.effects.send(from, { type: 'standing', transaction, attempt, standing: entry.phase });
  }

  /** Handles a decision received from another node. */
  onDecision({ transaction, attempt, decision }: Attempt & { readonly decision: CommitDecision }): void {
    const entry = this.state.joined[transaction];
    if (entry?.attempt === attempt && !isDecided(entry.phase)) this.#enterPhase(transaction, entry, decision);
    // Abort even an unknown transaction: the local resource may have done work for it although the vote request never
    // arrived.
    if (entry === undefined && decision === 'aborted')
      this.effects.outputImmediately({ type: 'end', transaction, decision });
  }

  /** Handles a poll from a participant that is in doubt, or is checking whether it can forget the transaction. */
  onPoll(from: NodeId, message: ThreePhaseMessage & { type: 'poll' }): void {
    const { transaction, attempt, participants, standing: reportedPhase, unproven } = message;
    let entry = this.state.joined[transaction];
    if (entry === undefined && wasCommitted(this.state, transaction)) {
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'committed' });
    }
    if (entry !== undefined && entry.attempt !== attempt) {
      // The local work belongs to another attempt, so the polled attempt can never get all votes.
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'aborted' });
    }
    if (isDecided(reportedPhase)) this.onDecision({ transaction, attempt, decision: reportedPhase });
    else if (entry === undefined ? unproven !== true : entry.phase === 'preparing') {
      entry ??= this.state.joined[transaction] = participantEntry({ attempt, participants }, 'preparing');
      this.#enterPhase(transaction, entry, 'aborted'); // this node has not voted, so no participant can have committed
    }
    const phase = entry?.phase ?? 'unknown';
    if (phase !== 'preparing') {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: phase });
    }
  }

  /** Handles another participant's phase report. */
  onPhaseReport(
    from: NodeId,
    { transaction, attempt, standing: reportedPhase }: ThreePhaseMessage & { type: 'standing' },
  ): void {
    const entry = this.state.joined[transaction];
    if (entry?.attempt !== attempt || !entry.participants.includes(from)) return;
    entry.standings[from] = reportedPhase;
    if (isDecided(entry.phase)) return this.#forgetIfFinished(transaction, entry);
    if (isDecided(reportedPhase)) return this.#enterPhase(transaction, entry, reportedPhase);
    this.#decideByQuorum(transaction, entry);
  }

  /** Called when the local resource has committed or aborted. */
  onLocalEnd(transaction: string, heuristic: HeuristicOutcome | null): void {
    const entry = this.state.joined[transaction];
    if (!entry?.isEnding || !isDecided(entry.phase)) return;
    entry.isEnding = false;
    if (heuristic === null) return;
    const report = { transaction, participant: this.state.id, decision: entry.phase, outcome: heuristic };
    this.effects.outputImmediately({ type: 'heuristic', report });
  }

  /**
   * Handles a transaction that the resource had prepared at startup. Without a journal record the node never voted, so
   * it aborts.
   */
  onRecovered(transaction: string): void {
    if (this.state.joined[transaction] !== undefined) return;
    this.effects.outputImmediately({ type: 'end', transaction, decision: 'aborted' });
  }

  /** Reapplies the decisions in the journal, because the resource may not have carried them out before the restart. */
  override start(): void {
    for (const [transaction, entry] of Object.entries(this.state.joined)) {
      entry.rounds = 1;
      if (isDecided(entry.phase)) this.#end(transaction, entry, entry.phase);
    }
  }

  /**
   * Runs the termination protocol for transactions whose coordinator is silent, and polls whether decided transactions
   * can be forgotten.
   */
  onRetryRound(): void {
    const { maxRounds } = this.options;
    for (const [transaction, entry] of Object.entries(this.state.joined)) {
      const { phase, isEnding, rounds } = entry;
      entry.rounds = Math.min(rounds + 1, maxRounds + 1);
      if (rounds === 0 || isEnding || phase === 'preparing') continue;
      if (isDecided(phase)) this.#forgetIfFinished(transaction, entry);
      else if (rounds < maxRounds) continue;
      else if (rounds > maxRounds) this.#gatherQuorum(transaction, entry);
      this.#pollOthers(transaction, entry);
    }
  }

  /**
   * Applies Skeen's rule to the last reported phases: move towards commit if any participant has pre-committed,
   * otherwise towards abort.
   */
  #gatherQuorum(transaction: string, entry: ThreePhaseParticipantEntry): void {
    const { attempt, participants } = entry;
    const { commit, abort } = this.options.quorums(participants.length);
    const [waiting, commits, aborts] = [this.#count(entry, 'prepared'), ...this.#quorumCounts(entry)];
    const canCommit = commits > 0 && commits + waiting >= commit;
    if (!canCommit && aborts + waiting < abort) return; // blocked until more participants are reachable
    const decision = canCommit ? 'committed' : 'aborted';
    this.#joinQuorum(transaction, entry, decision);
    for (const id of this.#others(entry)) {
      if (entry.standings[id] === 'prepared') this.effects.send(id, { type: 'pre', transaction, attempt, decision });
    }
    this.#decideByQuorum(transaction, entry);
  }

  #decideByQuorum(transaction: string, entry: ThreePhaseParticipantEntry): void {
    const { attempt, participants } = entry;
    const { commit, abort } = this.options.quorums(participants.length);
    const [commits, aborts] = this.#quorumCounts(entry);
    if (commits < commit && aborts < abort) return;
    const decision = commits >= commit ? 'committed' : 'aborted';
    this.#enterPhase(transaction, entry, decision);
    for (const id of this.#others(entry)) this.effects.send(id, { type: 'decision', transaction, attempt, decision });
  }

  #quorumCounts(entry: ThreePhaseParticipantEntry): [commits: number, aborts: number] {
    return [this.#count(entry, 'pre-committed'), this.#count(entry, 'pre-aborted')];
  }

  #count(entry: ThreePhaseParticipantEntry, phase: Phase): number {
    const others = this.#others(entry).filter((id) => entry.standings[id] === phase);
    return others.length + Number(entry.phase === phase);
  }

  #vote(coordinator: NodeId, attempt: Attempt, vote: 'yes' | 'no'): void {
    this.effects.send(coordinator, { type: 'vote', ...attempt, vote, ...(vote === 'no' && this.#forgetful) });
  }

  get #forgetful(): { readonly forgetful?: true } {
    return mayHaveForgotten(this.state) ? { forgetful: true } : {};
  }

  /**
   * Whether some participant may have pre-committed. Then all have voted yes, and a participant without a record has
   * lost its journal.
   */
  #mayHavePreCommitted(entry: ThreePhaseParticipantEntry): boolean {
    return (
      this.#count(entry, 'pre-committed') > 0 || this.#others(entry).some((id) => entry.standings[id] === undefined)
    );
  }

  #others({ participants }: ThreePhaseParticipantEntry): NodeId[] {
    return participants.filter((id) => id !== this.state.id);
  }

  #pollOthers(transaction: string, entry: ThreePhaseParticipantEntry): void {
    const { attempt, participants, phase } = entry;
    if (phase === 'preparing' || this.state.joined[transaction] !== entry) return;
    const proof = !isDecided(phase) && this.#mayHavePreCommitted(entry) && { unproven: true };
    for (const id of this.#others(entry)) {
      this.effects.send(id, { type: 'poll', transaction, attempt, participants, standing: phase, ...proof });
    }
  }

  /** Moves to `pre-committed` or `pre-aborted`. The choice is permanent. */
  #joinQuorum(transaction: string, entry: ThreePhaseParticipantEntry, decision: CommitDecision): void {
    if (entry.phase !== 'prepared') return;
    this.#enterPhase(transaction, entry, decision === 'committed' ? 'pre-committed' : 'pre-aborted');
  }

  #enterPhase(transaction: string, entry: ThreePhaseParticipantEntry, phase: Exclude<Phase, 'preparing'>): void {
    const { attempt, participants } = entry;
    entry.phase = phase;
    entry.rounds = 0;
    this.effects.write({ type: 'phase', transaction, attempt, phase, participants });
    if (isDecided(phase)) this.#end(transaction, entry, phase);
  }

  #end(transaction: string, entry: ThreePhaseParticipantEntry, decision: CommitDecision): void {
    entry.isEnding = true;
    this.effects.output({ type: 'end', transaction, decision });
  }

  /**
   * Forgets a transaction once all other participants know the decision or have forgotten it, so that none will ask.
   */
  #forgetIfFinished(transaction: string, entry: ThreePhaseParticipantEntry): void {
    const knowsDecision = (id: NodeId): boolean => {
      const reportedPhase = entry.standings[id];
      return reportedPhase === 'unknown' || (reportedPhase !== undefined && isDecided(reportedPhase));
    };
    if (entry.isEnding || !this.#others(entry).every(knowsDecision)) return;
    forget(this.state, transaction);
    this.effects.write({ type: 'forgotten', transaction });
  }
}
