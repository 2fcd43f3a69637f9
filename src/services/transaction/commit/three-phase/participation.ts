import type { NodeId } from '../../../../base/core/node-id.js';
import { Role } from '../looping-machine.js';
import type { CommitDecision, HeuristicOutcome, Vote } from '../participant.js';
import type { Attempt } from '../two-phase/messages.js';
import type { ResolvedThreePhaseOptions } from './options.js';
import {
  forget,
  isDecided,
  joining,
  remembers,
  type Joined,
  type Phase,
  type ThreePhaseMessage,
  type ThreePhaseRecord,
  type ThreePhaseState,
} from './state.js';

/**
 * A participant of three-phase commit with quorums (Skeen 1982). When the coordinator is silent, each participant may
 * end the transaction: it polls the others for their phases, and gathers a commit or abort quorum. A participant joins
 * only one of the two quorums, permanently, and they overlap, so at most one can form.
 */
export class Participation extends Role<
  ThreePhaseState,
  ResolvedThreePhaseOptions,
  ThreePhaseMessage,
  ThreePhaseRecord
> {
  /** Handles a vote request. Sends no reply while an earlier attempt may still commit. */
  prepare(from: NodeId, { transaction, attempt, participants }: ThreePhaseMessage & { type: 'prepare' }): void {
    const joined = this.state.joined[transaction];
    const vote = (answer: 'yes' | 'no'): void =>
      this.effects.send(from, { type: 'vote', transaction, attempt, vote: answer });
    if (remembers(this.state, transaction)) {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'committed' });
    } else if (joined === undefined) {
      if (Object.keys(this.state.joined).length >= this.options.maxTransactions) return vote('no');
      this.state.joined[transaction] = joining({ attempt, participants }, 'preparing', from);
      this.effects.outputAtOnce({ type: 'prepare', transaction });
    } else if (isDecided(joined.phase)) {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: joined.phase });
    } else if (joined.attempt !== attempt) {
      if (joined.phase === 'preparing') vote('no');
    } else if (joined.phase === 'prepared') vote('yes');
  }

  /** Handles the local resource's vote. A `read-only` vote counts as `yes`, so the node takes part to the end. */
  voted(transaction: string, vote: Vote): void {
    const joined = this.state.joined[transaction];
    if (joined?.phase !== 'preparing') return;
    const { attempt, coordinator } = joined;
    if (vote !== 'no') this.#become(transaction, joined, 'prepared');
    else {
      // Keep no record: this may be a late request for a transaction that was already committed and forgotten.
      delete this.state.joined[transaction];
      this.effects.outputAtOnce({ type: 'end', transaction, decision: 'aborted' });
    }
    this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote: vote === 'no' ? 'no' : 'yes' });
  }

  /** Handles a pre-commit or pre-abort request from a node that is gathering a quorum. */
  pre(from: NodeId, { transaction, attempt, decision }: ThreePhaseMessage & { type: 'pre' }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt !== attempt || joined.phase === 'preparing') return;
    this.#help(transaction, joined, decision);
    this.effects.send(from, { type: 'standing', transaction, attempt, standing: joined.phase });
  }

  /** Handles a decision received from another node. */
  decided({ transaction, attempt, decision }: Attempt & { readonly decision: CommitDecision }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt === attempt && !isDecided(joined.phase)) this.#become(transaction, joined, decision);
    // There may be work that this node was never asked to prepare.
    if (joined === undefined && decision === 'aborted')
      this.effects.outputAtOnce({ type: 'end', transaction, decision });
  }

  /** Handles a poll from a participant that is in doubt, or is checking whether it can forget the transaction. */
  poll(from: NodeId, message: ThreePhaseMessage & { type: 'poll' }): void {
    const { transaction, attempt, participants, standing } = message;
    let joined = this.state.joined[transaction];
    if (joined === undefined && remembers(this.state, transaction)) {
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'committed' });
    }
    if (joined !== undefined && joined.attempt !== attempt) {
      // The local work belongs to another attempt, so the polled attempt can never get all votes.
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'aborted' });
    }
    if (isDecided(standing)) this.decided({ transaction, attempt, decision: standing });
    else if (joined === undefined || joined.phase === 'preparing') {
      joined ??= this.state.joined[transaction] = joining({ attempt, participants }, 'preparing');
      this.#become(transaction, joined, 'aborted'); // this node has not voted, so no participant can have committed
    }
    const phase = joined?.phase ?? 'unknown';
    if (phase !== 'preparing') {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: phase });
    }
  }

  /** Handles another participant's phase report. */
  hear(from: NodeId, { transaction, attempt, standing }: ThreePhaseMessage & { type: 'standing' }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt !== attempt || !joined.participants.includes(from)) return;
    joined.standings[from] = standing;
    if (isDecided(joined.phase)) return this.#forgetIfOver(transaction, joined);
    if (isDecided(standing)) return this.#become(transaction, joined, standing);
    this.#decideByQuorum(transaction, joined);
  }

  /** Called when the local resource has committed or aborted. */
  ended(transaction: string, heuristic: HeuristicOutcome | null): void {
    const joined = this.state.joined[transaction];
    if (!joined?.isEnding || !isDecided(joined.phase)) return;
    joined.isEnding = false;
    if (heuristic === null) return;
    const report = { transaction, participant: this.state.id, decision: joined.phase, outcome: heuristic };
    this.effects.outputAtOnce({ type: 'heuristic', report });
  }

  /**
   * Handles a transaction that the resource had prepared at startup. Without a journal record the node never voted, so
   * it aborts.
   */
  found(transaction: string): void {
    if (this.state.joined[transaction] !== undefined) return;
    this.effects.outputAtOnce({ type: 'end', transaction, decision: 'aborted' });
  }

  /** Reapplies the decisions in the journal, because the resource may not have carried them out before the restart. */
  override start(): void {
    for (const [transaction, joined] of Object.entries(this.state.joined)) {
      joined.rounds = 1;
      if (isDecided(joined.phase)) this.#end(transaction, joined, joined.phase);
    }
  }

  /**
   * Runs the termination protocol for transactions whose coordinator is silent, and polls whether decided transactions
   * can be forgotten.
   */
  round(): void {
    const { maxRounds } = this.options;
    for (const [transaction, joined] of Object.entries(this.state.joined)) {
      const { phase, isEnding, rounds } = joined;
      joined.rounds = Math.min(rounds + 1, maxRounds + 1);
      if (rounds === 0 || isEnding || phase === 'preparing') continue;
      if (isDecided(phase)) this.#forgetIfOver(transaction, joined);
      else if (rounds < maxRounds) continue;
      else if (rounds > maxRounds) this.#gather(transaction, joined);
      this.#askOthers(transaction, joined);
    }
  }

  /**
   * Applies Skeen's rule to the last reported phases: move towards commit if any participant has pre-committed,
   * otherwise towards abort.
   */
  #gather(transaction: string, joined: Joined): void {
    const { attempt, participants } = joined;
    const { commit, abort } = this.options.quorums(participants.length);
    const [waiting, commits, aborts] = [this.#count(joined, 'prepared'), ...this.#helpers(joined)];
    const canCommit = commits > 0 && commits + waiting >= commit;
    if (!canCommit && aborts + waiting < abort) return; // blocked until more participants are reachable
    const decision = canCommit ? 'committed' : 'aborted';
    this.#help(transaction, joined, decision);
    for (const id of this.#others(joined)) {
      if (joined.standings[id] === 'prepared') this.effects.send(id, { type: 'pre', transaction, attempt, decision });
    }
    this.#decideByQuorum(transaction, joined);
  }

  #decideByQuorum(transaction: string, joined: Joined): void {
    const { attempt, participants } = joined;
    const { commit, abort } = this.options.quorums(participants.length);
    const [commits, aborts] = this.#helpers(joined);
    if (commits < commit && aborts < abort) return;
    const decision = commits >= commit ? 'committed' : 'aborted';
    this.#become(transaction, joined, decision);
    for (const id of this.#others(joined)) this.effects.send(id, { type: 'decision', transaction, attempt, decision });
  }

  #helpers(joined: Joined): [commits: number, aborts: number] {
    return [this.#count(joined, 'pre-committed'), this.#count(joined, 'pre-aborted')];
  }

  #count(joined: Joined, standing: Phase): number {
    const others = this.#others(joined).filter((id) => joined.standings[id] === standing);
    return others.length + Number(joined.phase === standing);
  }

  #others({ participants }: Joined): NodeId[] {
    return participants.filter((id) => id !== this.state.id);
  }

  #askOthers(transaction: string, joined: Joined): void {
    const { attempt, participants, phase } = joined;
    if (phase === 'preparing' || this.state.joined[transaction] !== joined) return;
    for (const id of this.#others(joined)) {
      this.effects.send(id, { type: 'poll', transaction, attempt, participants, standing: phase });
    }
  }

  /** Moves to `pre-committed` or `pre-aborted`. The choice is permanent. */
  #help(transaction: string, joined: Joined, decision: CommitDecision): void {
    if (joined.phase !== 'prepared') return;
    this.#become(transaction, joined, decision === 'committed' ? 'pre-committed' : 'pre-aborted');
  }

  #become(transaction: string, joined: Joined, phase: Exclude<Phase, 'preparing'>): void {
    const { attempt, participants } = joined;
    joined.phase = phase;
    joined.rounds = 0;
    this.effects.write({ type: 'phase', transaction, attempt, phase, participants });
    if (isDecided(phase)) this.#end(transaction, joined, phase);
  }

  #end(transaction: string, joined: Joined, decision: CommitDecision): void {
    joined.isEnding = true;
    this.effects.output({ type: 'end', transaction, decision });
  }

  /**
   * Forgets a transaction once all other participants know the decision or have forgotten it, so that none will ask.
   */
  #forgetIfOver(transaction: string, joined: Joined): void {
    const isOver = (id: NodeId): boolean => {
      const standing = joined.standings[id];
      return standing === 'unknown' || (standing !== undefined && isDecided(standing));
    };
    if (joined.isEnding || !this.#others(joined).every(isOver)) return;
    forget(this.state, transaction);
    this.effects.write({ type: 'forgotten', transaction });
  }
}
