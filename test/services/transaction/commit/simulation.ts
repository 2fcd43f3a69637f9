import { seededRandom, type NodeId } from '../../../../src/entries/core.ts';
import { InvariantViolation, simulate, type SimulatedHost } from '../../../../src/entries/testing.ts';
import type {
  AnyCommitProtocol,
  CommitCommand,
  CommitDecision,
  CommitOutput,
} from '../../../../src/entries/transaction/commit.ts';
import type { MissingRecords } from '../../../../src/services/transaction/commit/protocol.ts';
import type { RunResult, SeededRun } from '../../../support/commands/simulations.ts';

type Host = SimulatedHost<CommitCommand, unknown, unknown, null, unknown>;
type Work = 'open' | 'prepared' | CommitDecision;

const NODES = ['n1', 'n2', 'n3', 'n4'];

/** The result of a {@link simulateCommits} run. */
export interface CommitRun extends RunResult {
  readonly committed: number;
  readonly aborted: number;
}

/**
 * Simulates a commit protocol from a seed. Each node has a resource that loses only its unprepared work in a crash. At
 * the end, each transaction must have the same outcome on all nodes, matching the result that its caller got.
 *
 * @param mayBlock - whether participants may still be in doubt at the end
 */
export function simulateCommits(
  protocol: AnyCommitProtocol,
  { seed, faultyMs = 3000 }: SeededRun,
  mayBlock = false,
): CommitRun {
  let resources = new Resources(seed);
  const settleMs = 20_000;
  const result = simulate(
    {
      nodes: NODES,
      seed,
      seeds: 1,
      durationMs: faultyMs,
      settleMs,
      commandEveryMs: 30,
      weights: { lostDiskEveryMs: Infinity }, // a participant that is lost permanently would keep its transactions open
    },
    () => {
      resources = new Resources(seed);
      const current = resources;
      let starts = 0;
      return {
        start: (id, disk) => {
          const state = protocol.initialState(id);
          for (const record of disk.records) protocol.replay(state, record);
          const machine = protocol.create(id, state, ++starts);
          for (const transaction of current.restart(id)) {
            machine.step({ type: 'command', command: { type: 'found', transaction } }, 0);
          }
          return machine;
        },
        command: (_: Host, random: () => number) => current.next(random),
        deliver: (host: Host, output: CommitOutput) => current.handleOutput(host, output),
        healed: () => current.check(mayBlock),
      };
    },
  );
  return { ...resources.count(), steps: result.steps, trace: result.trace, simulatedMs: faultyMs + settleMs };
}

/** The resources of all nodes, and the decisions returned to callers. */
class Resources {
  readonly #works = new Map<string, Map<NodeId, Work>>();
  readonly #answers = new Map<string, CommitDecision>();
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed, 3);
  }

  next(random: () => number): CommitCommand {
    const transaction = `t${this.#works.size}`;
    const first = Math.floor(random() * NODES.length);
    const participants = NODES.slice(first, first + 1 + Math.floor(random() * 3));
    this.#works.set(transaction, new Map(participants.map((id) => [id, 'open'])));
    return { type: 'commit', transaction, attempt: this.#works.size, participants };
  }

  /** Returns the transactions that a restarting node has prepared, and aborts its unprepared work. */
  restart(id: NodeId): string[] {
    const prepared: string[] = [];
    for (const [transaction, works] of this.#works) {
      if (works.get(id) === 'prepared') prepared.push(transaction);
      if (works.get(id) === 'open') works.set(id, 'aborted');
    }
    return prepared;
  }

  handleOutput(host: Host, output: CommitOutput | MissingRecords): void {
    if (output.type === 'decisionLost') throw new InvariantViolation(`${host.id} reports a journal that is not lost`);
    if (output.type === 'decided') return void this.#answers.set(output.transaction, output.decision);
    if (output.type !== 'prepare' && output.type !== 'end') return;
    const { transaction } = output;
    const works = this.#works.get(transaction)!;
    const work = works.get(host.id);
    const isUndecided = work === 'open' || work === 'prepared';
    if (output.type === 'end') {
      if (isUndecided) works.set(host.id, output.decision);
      return host.command({ type: 'ended', transaction, heuristic: null }, this.#random());
    }
    const canPrepare = isUndecided && this.#random() < 0.95;
    if (isUndecided) works.set(host.id, canPrepare ? 'prepared' : 'aborted');
    host.command({ type: 'voted', transaction, vote: canPrepare ? 'yes' : 'no' }, 5 * this.#random());
  }

  check(mayBlock: boolean): void {
    for (const [transaction, works] of this.#works) {
      const ends = new Set(works.values());
      const answer = this.#answers.get(transaction);
      if (answer !== undefined) ends.add(answer);
      if (ends.delete('prepared') && !mayBlock) throw new InvariantViolation(`${transaction} is still in doubt`);
      if (ends.has('committed') && ends.size > 1)
        throw new InvariantViolation(`${transaction} ended differently: ${JSON.stringify([...works, answer])}`);
    }
  }

  count(): { committed: number; aborted: number } {
    const answers = [...this.#answers.values()];
    const committed = answers.filter((answer) => answer === 'committed').length;
    return { committed, aborted: answers.length - committed };
  }
}
