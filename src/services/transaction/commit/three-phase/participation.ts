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
 * A participant of three-phase commit with quorums (Skeen 1982). When the coordinator is silent, each participant may end the
 * transaction: it asks the others how far they are, and gathers a quorum for a commit or for an abort. A participant helps towards
 * one of the two for good, and the quorums overlap, so that not both come about.
 */
export class Participation extends Role<
  ThreePhaseState,
  ResolvedThreePhaseOptions,
  ThreePhaseMessage,
  ThreePhaseRecord
> {
  /** The coordinator wants a vote. While an earlier attempt may still commit, there is no answer. */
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

  /** The resource here has voted. One that has only read takes part to the end, like the others. */
  voted(transaction: string, vote: Vote): void {
    const joined = this.state.joined[transaction];
    if (joined?.phase !== 'preparing') return;
    const { attempt, coordinator } = joined;
    if (vote !== 'no') this.#become(transaction, joined, 'prepared');
    else {
      // Nothing is kept: it may have committed and forgotten this, and be asked again by a late message.
      delete this.state.joined[transaction];
      this.effects.outputAtOnce({ type: 'end', transaction, decision: 'aborted' });
    }
    this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote: vote === 'no' ? 'no' : 'yes' });
  }

  /** Another node gathers a quorum for a decision. */
  pre(from: NodeId, { transaction, attempt, decision }: ThreePhaseMessage & { type: 'pre' }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt !== attempt || joined.phase === 'preparing') return;
    this.#help(transaction, joined, decision);
    this.effects.send(from, { type: 'standing', transaction, attempt, standing: joined.phase });
  }

  /** Another node knows the decision. */
  decided({ transaction, attempt, decision }: Attempt & { readonly decision: CommitDecision }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt === attempt && !isDecided(joined.phase)) this.#become(transaction, joined, decision);
    // There may be work that this node was never asked to prepare.
    if (joined === undefined && decision === 'aborted')
      this.effects.outputAtOnce({ type: 'end', transaction, decision });
  }

  /** Another participant is in doubt, or wants to know whether it can forget the transaction. */
  poll(from: NodeId, message: ThreePhaseMessage & { type: 'poll' }): void {
    const { transaction, attempt, participants, standing } = message;
    let joined = this.state.joined[transaction];
    if (joined === undefined && remembers(this.state, transaction)) {
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'committed' });
    }
    if (joined !== undefined && joined.attempt !== attempt) {
      // The work here belongs to another attempt, so this one can never get all votes.
      return this.effects.send(from, { type: 'standing', transaction, attempt, standing: 'aborted' });
    }
    if (isDecided(standing)) this.decided({ transaction, attempt, decision: standing });
    else if (joined === undefined || joined.phase === 'preparing') {
      joined ??= this.state.joined[transaction] = joining({ attempt, participants }, 'preparing');
      this.#become(transaction, joined, 'aborted'); // it has not voted, so no participant can have committed
    }
    const phase = joined?.phase ?? 'unknown';
    if (phase !== 'preparing') {
      this.effects.send(from, { type: 'standing', transaction, attempt, standing: phase });
    }
  }

  /** Another participant says how far it is. */
  hear(from: NodeId, { transaction, attempt, standing }: ThreePhaseMessage & { type: 'standing' }): void {
    const joined = this.state.joined[transaction];
    if (joined?.attempt !== attempt || !joined.participants.includes(from)) return;
    joined.standings[from] = standing;
    if (isDecided(joined.phase)) return this.#forgetIfOver(transaction, joined);
    if (isDecided(standing)) return this.#become(transaction, joined, standing);
    this.#decideByQuorum(transaction, joined);
  }

  /** The resource here has committed or aborted. */
  ended(transaction: string, heuristic: HeuristicOutcome | null): void {
    const joined = this.state.joined[transaction];
    if (!joined?.isEnding || !isDecided(joined.phase)) return;
    joined.isEnding = false;
    if (heuristic === null) return;
    const report = { transaction, participant: this.state.id, decision: joined.phase, outcome: heuristic };
    this.effects.outputAtOnce({ type: 'heuristic', report });
  }

  /** The resource had this transaction prepared when the node opened. Unless that was written down, it never voted. */
  found(transaction: string): void {
    if (this.state.joined[transaction] !== undefined) return;
    this.effects.outputAtOnce({ type: 'end', transaction, decision: 'aborted' });
  }

  /** Begins again with what the journal holds: the resource may not have done what it was told. */
  override start(): void {
    for (const [transaction, joined] of Object.entries(this.state.joined)) {
      joined.rounds = 1;
      if (isDecided(joined.phase)) this.#end(transaction, joined, joined.phase);
    }
  }

  /** Ends transactions whose coordinator is silent, and asks whether others that are decided can be forgotten. */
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

  /** Skeen's rule, by what the others said last: towards a commit if one has pre-committed, else towards an abort. */
  #gather(transaction: string, joined: Joined): void {
    const { attempt, participants } = joined;
    const { commit, abort } = this.options.quorums(participants.length);
    const [waiting, commits, aborts] = [this.#count(joined, 'prepared'), ...this.#helpers(joined)];
    const canCommit = commits > 0 && commits + waiting >= commit;
    if (!canCommit && aborts + waiting < abort) return; // blocked until more of them are there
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

  /** It helps towards one decision for good. */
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

  /** No node will ask: all others know the decision, or have forgotten it. */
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
