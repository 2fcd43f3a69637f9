import { seededRandom, type NodeId } from '../../../src/entries/core.ts';
import type { PrimaryBackupOptions } from '../../../src/entries/primary-backup.ts';
import type { TimedFault } from '../../../src/entries/testing.ts';
import {
  scenarioOf as logScenarioOf,
  type Scenario as LogScenario,
  type ScenarioOptions,
} from '../../raft/raft-scenario.ts';
import type { StoreConditions } from './simulated-store.ts';

/** An operator's command to one member. */
export interface OperatorCommand {
  readonly type: 'promote' | 'leave';
  readonly at: number;
  readonly node: NodeId;
}

/** The inputs of a run: the faults and requests of a Raft scenario, plus the primary-backup additions. */
export interface Scenario extends LogScenario {
  readonly options: LogScenario['options'] & Omit<PrimaryBackupOptions, 'id'>;
  readonly store: StoreConditions;
  readonly orders: readonly OperatorCommand[];
  /** When the primary is isolated, and for how long. */
  readonly isolations: readonly { readonly at: number; readonly ms: number }[];
}

type Random = () => number;
const pick = <T>(random: Random, ...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

/** Generates a scenario. Each seed has its own replication mode and mix of faults. */
export function scenarioOf(options: ScenarioOptions): Scenario {
  const { seed, faultyMs = 3000, entriesPerSecond = 80, moderate = false } = options;
  const random = seededRandom(seed, 4);
  const nodes = options.nodes ?? pick(random, 2, 2, 3, 3, 3, 4, 5);
  const log = logScenarioOf({ seed, nodes, faultyMs, entriesPerSecond, moderate });
  const servers = [...log.ids, ...log.spares];
  const { preVote: _preVote, checkQuorum: _check, leaseReads: _lease, maxClockDrift: _drift, ...tuning } = log.options;
  const mode = drawMode(random, nodes);
  const drawn = nodes === 2 && log.founded ? drawWipe(random, log.ids, faultyMs) : [];
  // Nothing survives the loss of all disks.
  const wipes = log.faults.some(({ fault }) => fault.type === 'wipe') ? [] : drawn;
  return {
    ...log,
    small: null,
    inOrder: mode.acks !== 0 && random() < 0.3,
    leaderChanges: random() < 0.3 ? log.leaderChanges : [],
    leaderCrashes: log.leaderCrashes.map((crash, i) => (i % 3 === 2 ? null : crash)),
    faults: [...log.faults, ...wipes],
    options: {
      ...tuning,
      ...mode,
      failover: pick(random, 'automatic', 'automatic', 'automatic', 'manual'),
      maxUncommittedBytes: pick(random, 500, 1_000_000),
    },
    store: {
      latencyMs: pick(random, 2, 10, 60),
      trouble: pick(random, 0, 0.1, 0.4),
      cuts: randomTimes(random, pick(random, 300, 1000, Infinity), faultyMs).map((from) => {
        return { from, to: from + 800 * random(), members: servers.filter(() => random() < 0.5) };
      }),
    },
    isolations: randomTimes(random, pick(random, 400, 1000, Infinity), faultyMs).map((at) => ({
      at,
      ms: 600 * random(),
    })),
    orders: randomTimes(random, pick(random, 100, 500, Infinity), faultyMs).map((at) => {
      return { type: pick(random, 'promote', 'promote', 'leave'), at, node: pick(random, ...servers) };
    }),
  };
}

function drawMode(random: Random, nodes: number): Pick<PrimaryBackupOptions, 'acks' | 'minInSync'> {
  const backups = 1 + Math.floor(random() * (nodes - 1));
  return pick<ReturnType<typeof drawMode>>(
    random,
    { acks: 'all' },
    { acks: 'all', minInSync: backups + 1 },
    { acks: backups },
    { acks: 0, minInSync: pick(random, 1, 1, 1, 2) },
  );
}

/**
 * Sometimes wipes one of two disks. `nemesis` never does, because it preserves a majority, but primary-backup needs
 * only one disk.
 */
function drawWipe(random: Random, ids: readonly NodeId[], untilMs: number): TimedFault[] {
  const fault = { type: 'wipe', node: pick(random, ...ids), downMs: 300 * random() } as const;
  return random() < 0.2 ? [{ at: untilMs * random(), fault }] : [];
}

function randomTimes(random: Random, everyMs: number, untilMs: number): number[] {
  const all: number[] = [];
  for (let at = everyMs * random(); at < untilMs; at += 2 * everyMs * random()) all.push(at);
  return all;
}
