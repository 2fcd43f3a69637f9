import { seededRandom, type NodeId } from '../../../src/entries/core.ts';
import * as paxos from '../../../src/entries/paxos/core.ts';
import { choose, flexible } from '../../../src/entries/quorum.ts';
import {
  nemesis,
  simulate,
  type Conditions,
  type NemesisWeights,
  type TimedFault,
} from '../../../src/entries/testing.ts';
import type { RunResult, SeededRun } from '../../support/commands/simulations.ts';
import { MultiPaxosCluster, MultiPaxosStats, type PaxosModule, type Setup } from './cluster.ts';

type Random = () => number;
const pick = <T>(random: Random, ...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

/** Simulates a Multi-Paxos cluster whose size, options and faults are derived from the seed. */
export function simulateMultiPaxos(
  run: SeededRun,
  module: PaxosModule = paxos,
  stats = new MultiPaxosStats(),
): RunResult {
  const { seed, faultyMs = 4000, entriesPerSecond = 100, moderate = false } = run;
  const random = seededRandom(seed, 2);
  const setup = drawSetup(random, run);
  const nodes = [...setup.founders, ...setup.spares];
  const settleMs = 8000;
  const weights = moderate ? { wipeEveryMs: 30_000 } : drawWeights(random, setup);
  const faults = nemesis({ seed, nodes, durationMs: faultyMs, weights }).map((timed) =>
    keepSpareDisks(setup.spares, timed),
  );
  const result = simulate(
    {
      nodes,
      seed,
      seeds: 1,
      durationMs: faultyMs,
      settleMs,
      commandEveryMs: 1000 / entriesPerSecond,
      conditions: moderate ? {} : drawConditions(random, setup),
      faults,
    },
    () => new MultiPaxosCluster(module, setup, stats),
  );
  return { ...result, simulatedMs: faultyMs + settleMs };
}

function drawSetup(random: Random, { seed, nodes: count, moderate }: SeededRun): Setup {
  const size = count ?? pick(random, 3, 3, 4, 5);
  const limitRandom = seededRandom(seed, 3);
  const spareCount = moderate === true ? 0 : pick(random, 0, 1, 2);
  const nodes = Array.from({ length: size + spareCount }, (_, i) => `n${i + 1}`);
  const electionTimeoutMs = pick(random, 100, 300);
  const trailingEntries = pick(random, 0, 3, 50);
  const isFlexible = random() < 0.25;
  const options: Setup['options'] = {
    seed,
    electionTimeoutMs,
    heartbeatIntervalMs: electionTimeoutMs / 5,
    logMemoryBytes: pick(random, 0, 1000, 1_000_000),
    maxAcceptBytes: pick(random, 1, 300, 100_000),
    maxApplyBytes: pick(random, 1, 400),
    maxOpenBytes: pick(random, 500, 100_000),
    trailingEntries,
    maxTrailingEntries: trailingEntries + pick(random, 0, 20, 200),
    leaseReads: random() < 0.3,
    maxClockDrift: pick(random, 0, 0.02, 0.2),
    // Half of the voters, rounded down, can choose a value, so more than half must promise.
    ...(isFlexible
      ? { quorums: (voters) => flexible({ phase2: choose(Math.max(1, Math.floor(voters.length / 2)), ...voters) }) }
      : {}),
  };
  const isSmall = moderate !== true && limitRandom() < 0.2;
  const small = isSmall
    ? { node: pick(limitRandom, ...nodes), maxBytes: pick(limitRandom, 10, 100), untilMs: 5000 }
    : null;
  return { founders: nodes.slice(0, size), spares: nodes.slice(size), founded: random() < 0.8, options, small };
}

/** Turns a wipe of a spare into a crash: ids are never reused, so members added later keep their disks. */
function keepSpareDisks(spares: readonly NodeId[], timed: TimedFault): TimedFault {
  const { fault } = timed;
  if (fault.type !== 'wipe' || !spares.includes(fault.node)) return timed;
  return { ...timed, fault: { type: 'crash', node: fault.node, downMs: fault.downMs } };
}

/** With lease reads, clock drift stays within `maxClockDrift`. */
function drawConditions(random: Random, { options }: Setup): Partial<Conditions> {
  const { leaseReads, maxClockDrift } = options;
  return {
    latencyMs: pick(random, [1, 10], [1, 3], [1, 40]),
    delayed: pick(random, 0, 0.1, 0.2), // reordering leaves gaps in the log
    loss: pick(random, 0, 0.03, 0.2),
    duplication: pick(random, 0, 0.02, 0.1),
    diskMs: pick(random, [0.1, 2], [0.1, 10], [5, 40]),
    clockDrift: leaseReads === true ? maxClockDrift! / (2 + maxClockDrift!) : 0.05,
  };
}

/** Lease reads do not tolerate clock jumps. A disk lost before all introductions finish would never be replaced. */
function drawWeights(random: Random, { options, founded }: Setup): Partial<NemesisWeights> {
  const clockJumpEveryMs = pick(random, 500, 5000, Infinity);
  return {
    cutEveryMs: pick(random, 500, 2000, Infinity),
    cutMs: pick(random, [50, 400], [100, 1500]),
    clogEveryMs: pick(random, 1000, 3000, Infinity),
    crashEveryMs: pick(random, 300, 2000, Infinity),
    crashEverySteps: pick(random, 200, 1000, Infinity),
    downMs: pick(random, [1, 30], [5, 1000]),
    pauseEveryMs: pick(random, 1000, 4000, Infinity),
    stallEveryMs: pick(random, 1000, 3000, Infinity),
    diskFailureEveryMs: pick(random, 2000, Infinity),
    lostDiskEveryMs: founded ? pick(random, 4000, Infinity) : Infinity,
    wipeEveryMs: founded ? pick(random, 2000, Infinity) : Infinity,
    clockJumpEveryMs: options.leaseReads === true ? Infinity : clockJumpEveryMs,
  };
}
