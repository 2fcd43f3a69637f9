import { seededRandom, type NodeId } from '../../../src/entries/core.ts';
import {
  createFastPaxos,
  createPaxos,
  initialPaxosState,
  replayPaxos,
  type Ballot,
  type PaxosCommand,
  type PaxosMachine,
  type PaxosMessage,
  type PaxosOptions,
  type PaxosOutput,
  type PaxosRecord,
  type PaxosState,
} from '../../../src/entries/paxos/core.ts';
import { choose } from '../../../src/entries/quorum.ts';
import {
  InvariantViolation,
  simulate,
  type Conditions,
  type NemesisWeights,
  type Scenario,
  type SimulatedDisk,
  type SimulatedHost,
} from '../../../src/entries/testing.ts';
import type { RunResult, SeededRun } from '../../support/commands/simulations.ts';

type Random = () => number;
type Host = SimulatedHost<PaxosCommand, PaxosRecord, PaxosState, null, null>;
type PaxosScenario = Scenario<PaxosMessage, PaxosCommand, PaxosOutput, PaxosRecord, PaxosState, null>;

/** The configuration of a single-decree simulation. */
export interface Setup {
  readonly nodes: readonly NodeId[];
  /** Whether all nodes know each other's journals at the start, or have yet to introduce themselves. */
  readonly founded: boolean;
  readonly attemptMs: number;
  /** The phase 2 quorum size for a ballot; `null` is the fast round. */
  readonly quorumOf: (ballot: Ballot | null) => number;
  readonly create: (options: PaxosOptions, state: PaxosState) => PaxosMachine;
  readonly weights: Partial<NemesisWeights>;
  readonly conditions: Partial<Conditions>;
}

const pick = <T>(random: Random, ...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

/** Simulates single-decree Paxos. The seed determines the mix of faults, and whether quorums are flexible. */
export function simulatePaxos(run: SeededRun): RunResult & { readonly decided: boolean } {
  const random = seededRandom(run.seed, 2);
  const setup = drawSetup(random, run);
  const { nodes } = setup;
  // Flexible quorums tolerate fewer failures than majorities.
  const isFlexible = run.moderate !== true && random() < 0.25;
  if (!isFlexible) return runDecree(run, setup);
  const accepting = 1 + Math.floor(random() * nodes.length);
  const quorums = { phase1: choose(nodes.length - accepting + 1, ...nodes), phase2: choose(accepting, ...nodes) };
  return runDecree(run, {
    ...setup,
    quorumOf: () => accepting,
    create: (options, state) => createPaxos({ ...options, quorums }, state),
    weights: { ...setup.weights, lostDiskEveryMs: Infinity, wipeEveryMs: Infinity },
  });
}

/** Runs Fast Paxos with a seed. */
export function simulateFastPaxos(run: SeededRun): RunResult & { readonly decided: boolean } {
  const setup = drawSetup(seededRandom(run.seed, 2), run);
  const size = setup.nodes.length;
  const majority = Math.floor(size / 2) + 1;
  return runDecree(run, {
    ...setup,
    quorumOf: (ballot) => (ballot === null ? Math.ceil((3 * size) / 4) : majority),
    create: createFastPaxos,
  });
}

function drawSetup(random: Random, { nodes: count, moderate }: SeededRun): Setup {
  const size = count ?? pick(random, 3, 3, 4, 5);
  const nodes = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  const weights: Partial<NemesisWeights> = moderate === true ? { wipeEveryMs: 30_000 } : drawWeights(random);
  const founded = random() < 0.6;
  return {
    nodes,
    founded,
    attemptMs: pick(random, 20, 50),
    quorumOf: () => Math.floor(size / 2) + 1,
    create: createPaxos,
    // Bootstrapping needs a reply from every member, so no node may be lost permanently.
    weights: founded ? weights : { ...weights, lostDiskEveryMs: Infinity },
    conditions: moderate === true ? {} : drawConditions(random),
  };
}

/** A decision takes only a few steps, so faults must be frequent to hit it. */
function drawWeights(random: Random): Partial<NemesisWeights> {
  return {
    cutEveryMs: pick(random, 100, 500, Infinity),
    cutMs: pick(random, [20, 100], [50, 500]),
    clogEveryMs: pick(random, 200, 1000, Infinity),
    clogMs: [10, 200],
    crashEveryMs: pick(random, 100, 500, Infinity),
    crashEverySteps: pick(random, 10, 40, 200, Infinity),
    downMs: pick(random, [1, 20], [5, 300]),
    pauseEveryMs: pick(random, 300, Infinity),
    pauseMs: [10, 200],
    stallEveryMs: pick(random, 300, Infinity),
    stallMs: [10, 300],
    diskFailureEveryMs: pick(random, 500, Infinity),
    lostDiskEveryMs: pick(random, 500, Infinity),
    wipeEveryMs: pick(random, 50, 200, Infinity),
    clockJumpEveryMs: pick(random, 300, Infinity),
  };
}

function drawConditions(random: Random): Partial<Conditions> {
  return {
    latencyMs: pick(random, [1, 10], [1, 3], [1, 60]),
    delayed: pick(random, 0, 0.1, 0.3),
    loss: pick(random, 0, 0.1, 0.3),
    duplication: pick(random, 0, 0.1, 0.3),
    diskMs: pick(random, [0.1, 2], [0.1, 10], [5, 40]),
  };
}

function runDecree(run: SeededRun, setup: Setup): RunResult & { readonly decided: boolean } {
  const { seed, faultyMs = 2000, entriesPerSecond = 150 } = run;
  const { nodes, weights, conditions } = setup;
  const settleMs = 5000;
  let decree = new Decree(setup);
  const result = simulate(
    {
      nodes,
      seed,
      seeds: 1,
      durationMs: faultyMs,
      settleMs,
      commandEveryMs: 1000 / entriesPerSecond,
      conditions,
      weights,
    },
    () => (decree = new Decree(setup)),
  );
  return { ...result, simulatedMs: faultyMs + settleMs, decided: decree.chosen !== null };
}

/** A single-decree scenario that checks the safety and liveness invariants. */
class Decree implements PaxosScenario {
  readonly #setup: Setup;
  readonly #proposed = new Set<string>();
  /** For each ballot, its value and the acceptors that have durably accepted it. */
  readonly #votes = new Map<string, { readonly value: string; readonly acceptors: Set<NodeId> }>();
  /** The number of records checked so far on each disk. */
  readonly #checkedCounts = new Map<NodeId, number>();
  #journals = 0;
  chosen: string | null = null;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  start(id: NodeId, disk: SimulatedDisk<PaxosRecord, null>): PaxosMachine {
    const { nodes, founded, attemptMs, create } = this.#setup;
    if (disk.records.length === 0)
      disk.records.push(...this.#bootstrapRecords(id, founded && this.#journals < nodes.length));
    const options = { id, members: nodes, attemptMs, inquiryMs: 200 };
    const state = initialPaxosState(options);
    for (const record of disk.records) replayPaxos(state, record);
    return create(options, state);
  }

  /** Creates the identity record for a blank journal. If `known`, the members are already introduced. */
  #bootstrapRecords(id: NodeId, known: boolean): PaxosRecord[] {
    const own: PaxosRecord = { type: 'identity', identity: `journal ${++this.#journals}`, admitted: known };
    if (!known) return [own];
    const others = this.#setup.nodes.flatMap((member, i): PaxosRecord[] =>
      member === id ? [] : [{ type: 'introduced', member, identity: `journal ${i + 1}` }],
    );
    return [own, ...others];
  }

  command(_: Host, random: Random): PaxosCommand {
    const value = Uint8Array.of(random() * 256);
    this.#proposed.add(value.join());
    return { type: 'propose', value };
  }

  deliver({ id }: Host, output: PaxosOutput): void {
    if (output.type === 'chosen') this.#choose(output.value.join(), `${id} learned`);
  }

  check({ id, disk }: Host): void {
    const from = Math.min(this.#checkedCounts.get(id) ?? 0, disk.records.length); // a wiped disk starts over
    for (const record of disk.records.slice(from)) {
      if (record.type === 'accepted') this.#vote(id, record.ballot, record.value.join());
    }
    this.#checkedCounts.set(id, disk.records.length);
  }

  /** Records a durable vote. Every ballot except the fast round must have a single value. */
  #vote(id: NodeId, ballot: Ballot | null, value: string): void {
    const key = ballot === null ? `fast round, ${value}` : `ballot ${ballot.round} of ${ballot.proposer}`;
    const known = this.#votes.get(key) ?? { value, acceptors: new Set() };
    this.#votes.set(key, known);
    if (known.value !== value) throw new InvariantViolation(`${key} has two values, ${known.value} and ${value}`);
    known.acceptors.add(id);
    if (known.acceptors.size >= this.#setup.quorumOf(ballot)) this.#choose(value, `a quorum accepted in ${key}`);
  }

  /** Checks agreement, integrity and validity. */
  #choose(value: string, how: string): void {
    if (!this.#proposed.has(value)) throw new InvariantViolation(`${how} ${value}, which nobody proposed`);
    this.chosen ??= value;
    if (this.chosen !== value) throw new InvariantViolation(`${how} ${value}, but ${this.chosen} is chosen`);
  }

  /** Checks liveness: no admitted proposer is still waiting, and all nodes have learned any chosen value. */
  healed(hosts: readonly Host[]): void {
    const states = hosts.map((host) => host.state());
    const waits = states.some(({ admitted, wanted }) => admitted && wanted !== null);
    if (waits) throw new InvariantViolation('a proposer that works does not get through');
    const learned = states.filter(({ chosen }) => chosen !== null).length;
    if (learned > 0 && learned < hosts.length) throw new InvariantViolation(`only ${learned} know what is chosen`);
    if (learned === 0 && this.chosen !== null) throw new InvariantViolation('nobody knows what is chosen');
  }
}
