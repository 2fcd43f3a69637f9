import { seededRandom, type NodeId } from '../../../../src/entries/core.ts';
import {
  InvariantViolation,
  simulate,
  type Conditions,
  type NemesisWeights,
  type Scenario,
  type SimulatedDisk,
  type SimulatedHost,
} from '../../../../src/entries/testing.ts';
import type { CommitDecision, Vote } from '../../../../src/services/transaction/commit/participant.ts';
import type {
  CommitCommand,
  CommitOutput,
  MissingRecords,
} from '../../../../src/services/transaction/commit/protocol.ts';
import type { PaxosCommitMachine } from '../../../../src/services/transaction/paxos-commit/machine.ts';
import type {
  PaxosCommitMessage,
  PaxosCommitRecord,
} from '../../../../src/services/transaction/paxos-commit/messages.ts';
import type { PaxosCommitOptions } from '../../../../src/services/transaction/paxos-commit/options.ts';
import { paxosCommit } from '../../../../src/services/transaction/paxos-commit/protocol.ts';
import type { PaxosCommitState } from '../../../../src/services/transaction/paxos-commit/state.ts';
import type { RunResult, SeededRun } from '../../../support/commands/simulations.ts';

type Random = () => number;
type Host = SimulatedHost<CommitCommand, PaxosCommitRecord, PaxosCommitState, null, null>;
type PaxosCommitScenario = Scenario<
  PaxosCommitMessage,
  CommitCommand,
  CommitOutput,
  PaxosCommitRecord,
  PaxosCommitState,
  null
>;

const pick = <T>(random: Random, ...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

/** Whether an acceptor loses its journal in the run with this seed. */
export const losesJournals = (seed: number): boolean => seed % 2 === 0;

/** The result of a {@link simulatePaxosCommit} run. */
export interface PaxosCommitRun extends RunResult {
  readonly committed: number;
  readonly aborted: number;
}

/**
 * Simulates Paxos Commit from a seed. Some of the nodes are acceptors, and each transaction has a few participants.
 * With an even seed, the first acceptor has no other role, and loses its journal in each crash.
 */
export function simulatePaxosCommit(run: SeededRun): PaxosCommitRun {
  const { seed, nodes: count, moderate = false, faultyMs = 3000, entriesPerSecond = 40 } = run;
  const random = seededRandom(seed, 2);
  const size = count ?? pick(random, 3, 4, 5, 6);
  const nodes = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  const acceptors = nodes.slice(-(size < 5 ? 3 : pick(random, 3, 5)));
  // No disks are lost: a participant that is lost permanently would keep its transactions open.
  const weights: Partial<NemesisWeights> = { lostDiskEveryMs: Infinity, ...(moderate ? {} : drawWeights(random)) };
  // A lost vote matters only if other nodes are down at the same time.
  if (losesJournals(seed) && !moderate) Object.assign(weights, { crashEveryMs: 100, downMs: [1, 400] });
  const options = {
    acceptors,
    retryMs: pick(random, 30, 60),
    prepareTimeoutMs: moderate ? 1000 : pick(random, 50, 200, 500),
    leaderTimeoutMs: moderate ? 300 : pick(random, 50, 200),
  };
  const settleMs = 10_000;
  let transactions = new Transactions(nodes, options, seed);
  const result = simulate(
    {
      nodes,
      seed,
      seeds: 1,
      durationMs: faultyMs,
      settleMs,
      commandEveryMs: 1000 / entriesPerSecond,
      conditions: moderate ? {} : drawConditions(random),
      weights,
    },
    () => (transactions = new Transactions(nodes, options, seed)),
  );
  return { ...result, simulatedMs: faultyMs + settleMs, ...transactions.count() };
}

function drawWeights(random: Random): Partial<NemesisWeights> {
  return {
    cutEveryMs: pick(random, 200, 1000, Infinity),
    cutMs: pick(random, [20, 100], [50, 800]),
    crashEveryMs: pick(random, 200, 1000, Infinity),
    crashEverySteps: pick(random, 50, 300, Infinity),
    downMs: pick(random, [1, 20], [5, 500]),
    pauseEveryMs: pick(random, 500, Infinity),
    pauseMs: [10, 400],
    stallEveryMs: pick(random, 500, Infinity),
    diskFailureEveryMs: pick(random, 1000, Infinity),
  };
}

function drawConditions(random: Random): Partial<Conditions> {
  return {
    latencyMs: pick(random, [1, 10], [1, 3], [1, 60]),
    delayed: pick(random, 0, 0.1, 0.3),
    loss: pick(random, 0, 0.1, 0.3),
    duplication: pick(random, 0, 0.1, 0.3),
    diskMs: pick(random, [0.1, 2], [0.1, 10]),
  };
}

/** A participant's vote, and the state of its work. */
interface Work {
  readonly vote: Vote;
  at: 'open' | 'prepared' | CommitDecision;
}

/** Tracks all transactions of a run and their participants' work, and checks the invariants. */
class Transactions implements PaxosCommitScenario {
  readonly #nodes: readonly NodeId[];
  readonly #options: PaxosCommitOptions;
  readonly #random: Random;
  /** Work, keyed by transaction and then by participant. */
  readonly #work = new Map<string, Map<NodeId, Work>>();
  /** The coordinating node and the participants of each transaction. */
  readonly #begun = new Map<string, { readonly at: NodeId; readonly participants: readonly NodeId[] }>();
  readonly #decisions = new Map<string, CommitDecision>();
  /** The acceptor that always starts with an empty journal. */
  readonly #forgetful: NodeId | undefined;

  constructor(nodes: readonly NodeId[], options: PaxosCommitOptions, seed: number) {
    this.#forgetful = losesJournals(seed) ? options.acceptors[0] : undefined;
    this.#nodes = nodes.filter((id) => id !== this.#forgetful);
    this.#options = options;
    this.#random = seededRandom(seed, 3);
  }

  /** Starts a node. Unprepared work is lost in a restart, and prepared work is reported to the machine. */
  start(id: NodeId, disk: SimulatedDisk<PaxosCommitRecord, null>): PaxosCommitMachine {
    const protocol = paxosCommit(this.#options);
    const state = protocol.initialState(id);
    if (id !== this.#forgetful) for (const record of disk.records) protocol.replay(state, structuredClone(record));
    const machine = protocol.create(id, state, Math.floor(this.#random() * 2 ** 32)) as PaxosCommitMachine;
    for (const [transaction, work] of this.#work) {
      const own = work.get(id);
      if (own?.at === 'open') own.at = 'aborted';
      if (own?.at === 'prepared') machine.step({ type: 'command', command: { type: 'found', transaction } }, 0);
    }
    return machine;
  }

  /** Generates a client's request to commit work on some of the nodes. */
  command(host: Host, random: Random): CommitCommand | null {
    const { id } = host;
    const forgetful = this.#forgetful;
    // A journal loss can go undetected if the coordinator does not know the journal's id, or if a client retries.
    if (forgetful !== undefined && (id === forgetful || !(forgetful in host.state().journals!.known))) return null;
    const begun = [...this.#begun].filter(([, { at }]) => at === id);
    if (forgetful === undefined && begun.length > 0 && random() < 0.2) {
      const [transaction, { participants }] = pick(random, ...begun);
      return { type: 'commit', transaction, attempt: 0, participants }; // a client retries, perhaps after a crash
    }
    const transaction = `t${this.#work.size + 1}`;
    const participants = this.#nodes.filter(() => random() < 0.6);
    if (participants.length === 0) participants.push(id);
    const votes: readonly Vote[] = ['yes', 'yes', 'yes', 'yes', 'yes', 'yes', 'read-only', 'no'];
    this.#work.set(
      transaction,
      new Map(participants.map((each) => [each, { vote: pick(random, ...votes), at: 'open' }])),
    );
    this.#begun.set(transaction, { at: id, participants });
    return { type: 'commit', transaction, attempt: 0, participants };
  }

  deliver(host: Host, output: CommitOutput | MissingRecords): void {
    if (output.type === 'journalLost' && output.acceptor !== this.#forgetful)
      throw new InvariantViolation(`${host.id} reports the journal of ${output.acceptor}, which is not lost`);
    if (output.type === 'decided') this.#decide(output.transaction, output.decision);
    if (output.type === 'prepare') {
      const vote = this.#prepare(output.transaction, host.id);
      host.command({ type: 'voted', transaction: output.transaction, vote }, this.#random() * 20);
    }
    if (output.type === 'end') {
      this.#end(output.transaction, host.id, output.decision);
      host.command({ type: 'ended', transaction: output.transaction, heuristic: null }, this.#random() * 20);
    }
  }

  #prepare(transaction: string, id: NodeId): Vote {
    const work = this.#work.get(transaction)!.get(id)!;
    if (work.at !== 'open') return work.at === 'prepared' ? 'yes' : 'no';
    // A read-only participant has nothing left to commit or abort.
    work.at = work.vote === 'yes' ? 'prepared' : 'aborted';
    return work.vote;
  }

  #end(transaction: string, id: NodeId, decision: CommitDecision): void {
    const all = this.#work.get(transaction)!;
    const work = all.get(id)!;
    if (work.at !== 'open' && work.at !== 'prepared') return; // already finished
    if (decision === 'committed' && work.at === 'open')
      throw new InvariantViolation(`${id} commits what is not prepared`);
    work.at = decision;
    if (work.vote === 'yes') this.#decide(transaction, decision);
  }

  /** Checks that all decisions agree, and that a transaction commits only if all participants voted yes. */
  #decide(transaction: string, decision: CommitDecision): void {
    const known = this.#decisions.get(transaction) ?? decision;
    this.#decisions.set(transaction, known);
    if (known !== decision) throw new InvariantViolation(`${transaction} is ${known} and ${decision}`);
    const work = [...this.#work.get(transaction)!.values()];
    if (decision === 'committed' && work.some(({ vote, at }) => vote === 'no' || at === 'open')) {
      throw new InvariantViolation(`${transaction} is committed, and not all have voted yes`);
    }
  }

  /** Checks that no work is still prepared, and that no node has an open transaction. */
  healed(hosts: readonly Host[]): void {
    for (const [transaction, work] of this.#work) {
      for (const [id, { at }] of work) {
        if (at === 'prepared') throw new InvariantViolation(`${id} does not hear what became of ${transaction}`);
      }
    }
    for (const host of hosts) {
      const { transactions } = host.state();
      if (host.state().openCount > 0)
        throw new InvariantViolation(`${host.id} does not forget ${Object.keys(transactions).join()}`);
    }
  }

  count(): { readonly committed: number; readonly aborted: number } {
    const decisions = [...this.#decisions.values()];
    const committed = decisions.filter((decision) => decision === 'committed').length;
    return { committed, aborted: decisions.length - committed };
  }
}
