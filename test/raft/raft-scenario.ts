import { seededRandom, type NodeId } from '../../src/entries/core.ts';
import { configurationOf, type RaftCommand, type RaftOptions } from '../../src/entries/raft.ts';
import {
  nemesis,
  type Conditions,
  type Fault,
  type NemesisWeights,
  type TimedFault,
} from '../../src/entries/testing.ts';
import type { ZabOptions } from '../../src/entries/zab.ts';

/** A timed client or operator action. Requests go to the leader, and occasionally to other servers. */
export type ClientAction =
  | { readonly type: 'propose'; readonly at: number; readonly entries: number }
  | { readonly type: 'read'; readonly at: number }
  | { readonly type: 'snapshot'; readonly at: number }
  | ChangeAction
  | { readonly type: 'transfer'; readonly at: number; readonly to: NodeId | null }
  | { readonly type: 'forgetLeader'; readonly at: number; readonly node: NodeId }
  | { readonly type: 'unreachable'; readonly at: number; readonly node: NodeId; readonly peer: NodeId };

/** A requested membership change. */
export type MembershipChange = Extract<RaftCommand, { type: 'changeMembers' }>['change'];

/** An operator action that changes the membership. */
export interface ChangeAction {
  readonly type: 'change';
  readonly at: number;
  /** `removeLeader` removes the server that receives the request. */
  readonly change: MembershipChange | 'removeLeader';
  /** The delay after which the operator cancels the change, or `null` to never cancel. */
  readonly cancelAfterMs: number | null;
  /** An optional crash of the receiving server while the change is in progress. */
  readonly crash: LeaderCrash;
}

/** A crash of a leader after a short delay, or `null` for no crash. */
export type LeaderCrash = { readonly afterMs: number; readonly downMs: number } | null;

/** Everything that a run of the simulation depends on, as plain data, so that it can be shrunk. */
export interface Scenario {
  readonly seed: number;
  /** The initial members. */
  readonly ids: readonly NodeId[];
  /** Servers that start with no configuration and wait to be added. */
  readonly spares: readonly NodeId[];
  /** Each protocol reads only its own options. */
  readonly options: Omit<RaftOptions & ZabOptions, 'id'>;
  /** Whether commands come from primaries, by `proposeInOrder`, and not from any client. */
  readonly inOrder: boolean;
  /** The election priority of each server, initial members first. */
  readonly priorities: readonly number[];
  readonly conditions: Partial<Conditions>;
  /** Whether all members know each other's journals at the start, or have yet to introduce themselves. */
  readonly founded: boolean;
  /** How long faults are injected before the cluster heals. */
  readonly faultyMs: number;
  readonly faults: readonly TimedFault[];
  readonly leaderCrashes: readonly LeaderCrash[];
  /** Limits messages to and from `node` to `maxBytes`. `null` for no limit. */
  readonly small: { readonly node: NodeId; readonly maxBytes: number } | null;
  /** The change requested from the winner of the n-th election, before it has committed anything. */
  readonly leaderChanges: readonly (MembershipChange | null)[];
  readonly actions: readonly ClientAction[];
}

/** Options of {@link scenarioOf}. */
export interface ScenarioOptions {
  readonly seed: number;
  /** @defaultValue 3 to 5, by the seed */
  readonly nodes?: number;
  /** @defaultValue 4000 */
  readonly faultyMs?: number;
  /** Entries that clients propose in a second. @defaultValue about 150, in bursts */
  readonly entriesPerSecond?: number;
  /**
   * Uses moderate, near-default options and faults instead of random ones.
   * @defaultValue `false`
   */
  readonly moderate?: boolean;
}

type Random = () => number;
const pick = <T>(random: Random, ...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;

/**
 * Generates a scenario. Each seed has its own mix, in which some faults are frequent, some rare and some absent. This
 * finds bugs that a single fixed mix would never reach (Groce et al., "Swarm Testing", 2012).
 */
export function scenarioOf(options: ScenarioOptions): Scenario {
  const { seed, faultyMs = 4000, moderate = false } = options;
  const random = seededRandom(seed, 2);
  const nodes = options.nodes ?? pick(random, 3, 3, 4, 5);
  const members = moderate ? NO_OPERATIONS : drawOperations(random);
  const servers = Array.from({ length: nodes + members.spares }, (_, i) => `n${i + 1}`);
  const ids = servers.slice(0, nodes);
  const spares = servers.slice(nodes);
  const drawn = moderate ? MODERATE : drawOptions(random, members);
  const weights = moderate ? { wipeEveryMs: 30_000 } : drawWeights(random, drawn);
  const faults = nemesis({ seed, nodes: servers, durationMs: faultyMs, weights }).map((timed) =>
    keepSpareDisks(spares, timed),
  );
  return {
    seed,
    ids,
    spares,
    founded: faults.some(({ fault }) => losesDisk(fault)) || seed % 2 === 0,
    options: drawn,
    inOrder: false,
    priorities: drawPriorities(random, servers.length),
    conditions: moderate ? {} : drawConditions(random, drawn),
    small: moderate ? null : drawSizeLimit(seededRandom(seed, 3), servers),
    faultyMs,
    faults,
    leaderCrashes: moderate ? [] : drawLeaderCrashes(random),
    leaderChanges: members.changeEveryMs < Infinity ? drawLeaderChanges(random, servers) : [],
    actions: [
      ...drawActions(random, faultyMs, options.entriesPerSecond ?? 150),
      ...drawChanges(random, servers, faultyMs, members),
      ...drawNotifications(random, servers, faultyMs, members),
    ].sort((a, b) => a.at - b.at),
  };
}

/** The same scenario with primaries instead of clients, often with a backlog limit low enough to cause refusals. */
export function withPrimaries(scenario: Scenario): Scenario {
  const maxUncommittedBytes = pick(seededRandom(scenario.seed, 4), 300, 1000, 100_000);
  return { ...scenario, inOrder: true, options: { ...scenario.options, maxUncommittedBytes } };
}

/**
 * Turns a wipe of a spare into a crash: an added server has no journal identity by which peers could detect the wipe.
 */
function keepSpareDisks(spares: readonly NodeId[], timed: TimedFault): TimedFault {
  const { fault } = timed;
  if (fault.type !== 'wipe' || !spares.includes(fault.node)) return timed;
  return { ...timed, fault: { type: 'crash', node: fault.node, downMs: fault.downMs } };
}

/** The number of spares, and the mean intervals between operator actions in milliseconds. */
interface Operations {
  readonly spares: number;
  readonly changeEveryMs: number;
  readonly transferEveryMs: number;
  readonly noticeEveryMs: number;
}

const NO_OPERATIONS: Operations = {
  spares: 0,
  changeEveryMs: Infinity,
  transferEveryMs: Infinity,
  noticeEveryMs: Infinity,
};

function drawOperations(random: Random): Operations {
  return {
    spares: pick(random, 0, 1, 2, 3),
    changeEveryMs: pick(random, 100, 300, 1000, Infinity),
    transferEveryMs: pick(random, 200, 1000, Infinity),
    noticeEveryMs: pick(random, 200, 1000, Infinity),
  };
}

/**
 * Whether the fault destroys a disk. Such runs start bootstrapped, since bootstrap needs more than a majority of disks.
 */
function losesDisk(fault: Fault): boolean {
  return ['bitFlip', 'wipe'].includes(fault.type) || (fault.type === 'diskFailure' && fault.downMs === Infinity);
}

/** Default options, except for limits small enough that entries are evicted and snapshots take several chunks. */
const MODERATE: Scenario['options'] = { logMemoryBytes: 10_000, snapshotChunkBytes: 20 };

function drawOptions(random: Random, { changeEveryMs }: Operations): Scenario['options'] {
  const electionTimeoutMs = pick(random, 50, 150);
  const trailingEntries = pick(random, 0, 0, 3, 50);
  const leaseReads = random() < 0.25;
  const preVote = random() < 0.5;
  // Servers unaware of their removal campaign forever, and depose every leader unless pre-vote or check-quorum is on.
  const checkQuorum = leaseReads || (!preVote && changeEveryMs < Infinity) || random() < 0.7;
  return {
    electionTimeoutMs,
    heartbeatIntervalMs: electionTimeoutMs / 5,
    preVote,
    checkQuorum,
    leaseReads,
    maxClockDrift: pick(random, 0, 0.02, 0.2),
    maxAppendBytes: pick(random, 1, 300),
    maxInflightAppends: pick(random, 1, 4),
    maxInflightBytes: pick(random, 1, 200, 10_000),
    maxApplyBytes: 400,
    logMemoryBytes: 1000,
    snapshotChunkBytes: 20,
    trailingEntries,
    maxTrailingEntries: trailingEntries + pick(random, 0, 20, 200),
    stalledWriteMs: 500,
  };
}

/** With lease reads, clock drift stays within `maxClockDrift`. */
function drawConditions(random: Random, { leaseReads, maxClockDrift }: Scenario['options']): Partial<Conditions> {
  return {
    latencyMs: pick(random, [1, 10], [1, 3], [1, 60]),
    delayed: pick(random, 0, 0.03, 0.2),
    loss: pick(random, 0, 0.03, 0.2),
    duplication: pick(random, 0, 0.02, 0.1),
    diskMs: pick(random, [0.1, 2], [0.1, 10], [5, 80]),
    // Chosen so that the fastest clock, 1 + d, is `maxClockDrift` faster than the slowest, 1 - d.
    clockDrift: leaseReads === true ? maxClockDrift! / (2 + maxClockDrift!) : 0.05,
  };
}

/** Lease reads do not tolerate clock jumps. */
function drawWeights(random: Random, { leaseReads }: Scenario['options']): Partial<NemesisWeights> {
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
    lostDiskEveryMs: pick(random, 4000, Infinity, Infinity),
    wipeEveryMs: pick(random, 2000, Infinity, Infinity),
    clockJumpEveryMs: leaseReads === true ? Infinity : clockJumpEveryMs,
  };
}

/** Sometimes gives one server a low message size limit. Large commands are twice the higher of the two limits. */
function drawSizeLimit(random: Random, servers: readonly NodeId[]): Scenario['small'] {
  return random() < 0.8 ? null : { node: pick(random, ...servers), maxBytes: pick(random, 10, 100) };
}

function drawPriorities(random: Random, servers: number): number[] {
  const equal = random() < 0.7;
  return Array.from({ length: servers }, () => (equal ? 1 : pick(random, 0, 0.5, 1)));
}

/**
 * In some runs leaders crash soon after their election, before or after their first entries have reached the others.
 */
function drawLeaderCrashes(random: Random): LeaderCrash[] {
  const share = pick(random, 0, 0.5, 0.95);
  return Array.from({ length: 200 }, () => {
    const afterMs = (random() < 0.5 ? 6 : 60) * random();
    return random() < share ? { afterMs, downMs: 1 + 200 * random() ** 2 } : null;
  });
}

function drawLeaderChanges(random: Random, servers: readonly NodeId[]): (MembershipChange | null)[] {
  const share = pick(random, 0, 0, 0.3, 0.9);
  return Array.from({ length: 200 }, () => {
    const member = pick(random, ...servers);
    return random() < share ? { type: 'remove', member } : null;
  });
}

function drawActions(random: Random, untilMs: number, entriesPerSecond: number): ClientAction[] {
  const actions: ClientAction[] = [];
  const meanBurst = 3.2; // the mean of 1 + floor(8 x^2) for uniform x
  const pauseMs = (1000 * meanBurst) / entriesPerSecond;
  for (let at = 0; at < untilMs; at += 2 * pauseMs * random()) {
    actions.push({ type: 'propose', at, entries: 1 + Math.floor(random() ** 2 * 8) });
  }
  for (let at = 0; at < untilMs; at += 100 * random()) actions.push({ type: 'read', at });
  for (let at = 300; at < untilMs; at += 300) actions.push({ type: 'snapshot', at });
  return actions;
}

/** Generates arbitrary membership changes and leadership transfers. */
function drawChanges(random: Random, servers: readonly NodeId[], untilMs: number, rates: Operations): ClientAction[] {
  const actions: ClientAction[] = [];
  if (rates.changeEveryMs < Infinity) {
    for (let at = 100 + 200 * random(); at < untilMs; at += 2 * rates.changeEveryMs * random()) {
      const cancelAfterMs = random() < 0.3 ? 300 * random() : null;
      const crash = random() < 0.2 ? { afterMs: 30 * random(), downMs: 1 + 300 * random() ** 2 } : null;
      actions.push({ type: 'change', at, change: drawChange(random, servers), cancelAfterMs, crash });
    }
  }
  if (rates.transferEveryMs < Infinity) {
    for (let at = 300 * random(); at < untilMs; at += 2 * rates.transferEveryMs * random()) {
      actions.push({ type: 'transfer', at, to: random() < 0.4 ? null : pick(random, ...servers) });
    }
  }
  return actions;
}

function drawChange(random: Random, servers: readonly NodeId[]): ChangeAction['change'] {
  const member = { id: pick(random, ...servers), address: pick(random, null, 'here', 'there') };
  const kind = random();
  if (kind < 0.25) return { type: 'add', member, as: 'voter' };
  if (kind < 0.4) return { type: 'add', member, as: 'learner' };
  if (kind < 0.6) return { type: 'remove', member: member.id };
  if (kind < 0.7) return 'removeLeader';
  const roles = servers.map((id) => ({ id, role: pick(random, 'voter', 'voter', 'learner', 'none') }));
  const membersWith = (wanted: string): { id: NodeId; address: null }[] => {
    return roles.filter(({ role }) => role === wanted).map(({ id }) => ({ id, address: null }));
  };
  const { voters, learners } = configurationOf(membersWith('voter'), membersWith('learner'));
  return { type: 'set', voters, learners };
}

/** Generates `forgetLeader` and `unreachable` notifications, which need not be true. */
function drawNotifications(
  random: Random,
  servers: readonly NodeId[],
  untilMs: number,
  rates: Operations,
): ClientAction[] {
  const actions: ClientAction[] = [];
  if (rates.noticeEveryMs === Infinity) return actions;
  for (let at = 300 * random(); at < untilMs; at += 2 * rates.noticeEveryMs * random()) {
    const node = pick(random, ...servers);
    if (random() < 0.5) actions.push({ type: 'forgetLeader', at, node });
    else actions.push({ type: 'unreachable', at, node, peer: pick(random, ...servers) });
  }
  return actions;
}
