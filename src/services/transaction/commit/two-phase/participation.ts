import type { NodeId } from '../../../../base/core/node-id.js';
import { Role } from '../looping-machine.js';
import type { CommitDecision, HeuristicOutcome, Vote } from '../participant.js';
import { isMarked } from './identity.js';
import type { TwoPhaseMessage, TwoPhaseRecord } from './messages.js';
import type { ResolvedTwoPhaseOptions } from './options.js';
import { joining, mayBeInLog, type Joined, type TwoPhaseState } from './state.js';

/** The maximum number of transactions in one `settle` message. */
export const MAX_SETTLED = 1000;

/**
 * A participant of two-phase commit. After voting yes it never decides on its own. It asks the coordinator and the
 * other participants, which may know the decision, or may not have voted yet and can still refuse.
 *
 * A read-only voter writes nothing and forgets the transaction. It therefore cannot know later whether it voted, and
 * must not refuse when a peer asks, because others may have committed. A single journal record marks the node as a
 * possible read-only voter.
 */
export class Participation extends Role<TwoPhaseState, ResolvedTwoPhaseOptions, TwoPhaseMessage, TwoPhaseRecord> {
  #joined = Object.keys(this.state.joined).length;

  /** Handles the coordinator's vote request. */
  prepare(coordinator: NodeId, { transaction, attempt, participants }: TwoPhaseMessage & { type: 'prepare' }): void {
    const joined = this.state.joined[transaction];
    if (joined?.phase === 'preparing' && isAlone(joined)) return; // an earlier attempt may still commit
    if (joined === undefined && !this.#isFull) {
      this.#join(transaction, joining({ attempt, coordinator }, 'preparing', participants));
      this.effects.outputAtOnce({ type: 'prepare', transaction });
    } else if (joined?.phase === 'committed' && participants.length === 1) {
      this.effects.send(coordinator, { type: 'committed', transaction, attempt: joined.attempt });
    } else if (joined?.attempt !== attempt || joined.phase === 'refused') {
      this.effects.sendAtOnce(coordinator, { type: 'vote', transaction, attempt, vote: 'no' });
    } else if (joined.phase === 'prepared') {
      this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote: 'yes' });
    }
  }

  /** Handles the local resource's vote. */
  voted(transaction: string, vote: Vote): void {
    const joined = this.state.joined[transaction];
    if (joined?.phase !== 'preparing') return;
    const { attempt, coordinator, participants } = joined;
    if (vote === 'yes' && isAlone(joined)) {
      this.#commit(transaction, joined); // this node decides, so it persists the decision before the resource commits
      return this.effects.send(coordinator, { type: 'committed', transaction, attempt });
    }
    if (vote === 'yes') {
      joined.phase = 'prepared';
      this.effects.write({ type: 'prepared', transaction, attempt, coordinator, participants });
    } else if (vote === 'read-only') {
      this.#leave(transaction);
      if (!this.state.votesReadOnly) this.effects.write({ type: 'read-only' });
      this.state.votesReadOnly = true;
    } else {
      joined.phase = 'aborted';
      this.#end(transaction, joined, 'aborted');
    }
    this.effects.send(coordinator, { type: 'vote', transaction, attempt, vote });
  }

  /** Handles a decision received from another node. */
  decided(from: NodeId, { transaction, attempt, decision }: TwoPhaseMessage & { type: 'decision' }): void {
    const joined = this.state.joined[transaction];
    if (joined === undefined && decision === 'committed') {
      return this.effects.send(from, { type: 'ack', transaction, attempt, decision, heuristic: null });
    }
    if (joined === undefined) return this.#abortUnprepared(transaction, from, attempt);
    if (joined.attempt !== attempt) return;
    const { phase, isEnding } = joined;
    if (phase === 'prepared' && decision === 'committed') this.#commit(transaction, joined);
    else if (phase === 'committed' && !isEnding) this.#acknowledge(transaction, joined, null);
    else if (decision === 'aborted' && (phase === 'prepared' || phase === 'preparing')) {
      if (phase === 'prepared') this.effects.write({ type: 'forgotten', transactions: [transaction] });
      joined.phase = 'aborted';
      this.#end(transaction, joined, 'aborted');
    }
  }

  /** Called when the local resource has committed or aborted. */
  ended(transaction: string, heuristic: HeuristicOutcome | null): void {
    const joined = this.state.joined[transaction];
    if (!joined?.isEnding) return;
    joined.isEnding = false;
    if (joined.phase === 'aborted') this.#leave(transaction);
    const isAwaited = joined.phase === 'committed' && !isAlone(joined);
    if (heuristic !== null || isAwaited) this.#acknowledge(transaction, joined, heuristic);
  }

  /** Answers an in-doubt participant's request for the decision (cooperative termination). */
  ask(from: NodeId, { transaction, attempt, coordinator }: TwoPhaseMessage & { type: 'ask' }): void {
    const joined = this.state.joined[transaction];
    if (joined !== undefined && joined.attempt !== attempt) return;
    const phase = joined?.phase ?? 'preparing';
    if (phase === 'prepared') return;
    if (phase === 'preparing') {
      if (mayBeInLog(this.state, attempt)) return;
      if (!this.#mayRefuse || (joined === undefined && this.#isFull)) return;
      const refused = joining({ attempt, coordinator }, 'refused');
      if (joined === undefined) this.#join(transaction, refused);
      else this.state.joined[transaction] = refused;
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
  found(transaction: string): void {
    const { joined, id } = this.state;
    const phase = joined[transaction]?.phase;
    if (phase === 'prepared' || phase === 'committed') return;
    if (phase === undefined) this.#abortUnprepared(transaction, id, 0);
    else this.#end(transaction, joined[transaction]!, 'aborted');
  }

  /** Reapplies the commits in the journal, because the resource may not have carried them out before the restart. */
  override start(): void {
    for (const [transaction, joined] of Object.entries(this.state.joined)) {
      joined.rounds = 1;
      if (joined.phase === 'committed') this.#end(transaction, joined, 'committed');
    }
  }

  /**
   * Requests the decisions of in-doubt transactions, and asks the coordinators which finished transactions can be
   * forgotten.
   */
  round(): void {
    const over = new Map<NodeId, string[]>();
    for (const [transaction, joined] of Object.entries(this.state.joined)) {
      const { phase, isEnding, rounds, attempt, coordinator } = joined;
      joined.rounds = Math.min(rounds + 1, this.options.maxRounds);
      if (rounds === 0 || isEnding) continue;
      if (phase === 'prepared') this.#askAround(transaction, joined);
      else if (phase === 'committed' && isAlone(joined)) {
        this.effects.send(coordinator, { type: 'committed', transaction, attempt });
      } else if (phase === 'committed' || phase === 'refused') {
        const transactions = over.get(coordinator) ?? [];
        if (transactions.push(transaction) === 1) over.set(coordinator, transactions);
      }
    }
    for (const [coordinator, transactions] of over) {
      for (let i = 0; i < transactions.length; i += MAX_SETTLED) {
        this.effects.sendAtOnce(coordinator, { type: 'settle', transactions: transactions.slice(i, i + MAX_SETTLED) });
      }
    }
  }

  /** Forgets the transactions that their coordinator reports as finished on all participants. */
  settled(from: NodeId, transactions: readonly string[]): void {
    const over = transactions.filter((transaction) => {
      const joined = this.state.joined[transaction];
      const isKept = joined?.phase === 'committed' || joined?.phase === 'refused';
      return isKept && !joined.isEnding && joined.coordinator === from;
    });
    if (over.length === 0) return;
    for (const transaction of over) this.#leave(transaction);
    this.effects.write({ type: 'forgotten', transactions: over });
  }

  /**
   * Refusing is disabled with a decision log: participants then forget transactions earlier, and a coordinator is
   * always available to ask.
   */
  get #mayRefuse(): boolean {
    const { decisions, coordinators } = this.options;
    return !this.state.votesReadOnly && decisions === null && coordinators.length === 0;
  }

  get #isFull(): boolean {
    return this.#joined >= this.options.maxTransactions;
  }

  #join(transaction: string, joined: Joined): void {
    this.state.joined[transaction] = joined;
    this.#joined++;
  }

  #leave(transaction: string): void {
    delete this.state.joined[transaction];
    this.#joined--;
  }

  /** Aborts any work of a transaction that this node was never asked to prepare, or that has already ended. */
  #abortUnprepared(transaction: string, coordinator: NodeId, attempt: number): void {
    this.#join(transaction, joining({ attempt, coordinator }, 'aborted'));
    this.#end(transaction, this.state.joined[transaction]!, 'aborted');
  }

  #commit(transaction: string, joined: Joined): void {
    const { attempt, coordinator } = joined;
    joined.phase = 'committed';
    joined.rounds = 0;
    this.effects.write({ type: 'committed', transaction, attempt, coordinator, isAlone: isAlone(joined) });
    this.#end(transaction, joined, 'committed');
  }

  #end(transaction: string, joined: Joined, decision: CommitDecision): void {
    joined.isEnding = true;
    const output = { type: 'end', transaction, decision } as const;
    // A commit that this node decided, as the coordinator or the only participant, may not be durable yet.
    const isOwn = isAlone(joined) || joined.coordinator === this.state.id;
    if (isOwn && decision === 'committed') this.effects.output(output);
    else this.effects.outputAtOnce(output);
  }

  #acknowledge(transaction: string, joined: Joined, heuristic: HeuristicOutcome | null): void {
    const { attempt, coordinator, phase } = joined;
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
  #askAround(transaction: string, { attempt, coordinator, participants, rounds }: Joined): void {
    const { maxRounds } = this.options;
    const coordinators = isMarked(attempt) ? [] : this.options.coordinators; // version 0.3.0 would abort a marked attempt
    const others = rounds < maxRounds ? [] : [...participants, ...coordinators];
    const question = { type: 'ask', transaction, attempt, coordinator } as const;
    for (const id of new Set([coordinator, ...others])) {
      if (id !== this.state.id || id === coordinator) this.effects.sendAtOnce(id, question);
    }
  }
}

function isAlone({ participants }: Joined): boolean {
  return participants.length === 1;
}
