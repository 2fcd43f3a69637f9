/**
 * The experiments of Dadgar, Phillips & Currey, "Lifeguard: Local Health Awareness for More Accurate Failure Detection"
 * (2018, section V): some of 128 members are blocked simultaneously, either once or repeatedly.
 */
import type { NodeId } from 'quorate/core';
import { create, type MembershipMachineOptions } from 'quorate/membership';
import { BlockedMember, withoutBuddy } from './blocked.ts';
import { bytesOf, SimulatedGroup, type MachineFactory } from './group.ts';

const MEMBERS = 128;
const QUIET_MS = 15_000;
const EXPERIMENT_MS = 120_000;

/** How many members are blocked, for how long, and how long they run between two blocks: the paper's C, D and I. */
export const SLOW = [1, 4, 8, 12, 16, 20, 24, 28, 32];
export const BLOCKED_MS = [128, 512, 2048, 8192, 16_384, 32_768];
export const RUNNING_MS = [1, 4, 16, 64, 256, 1024, 4096, 16_384];

/** Which parts of Lifeguard are on. */
export interface Configuration {
  readonly options: Partial<MembershipMachineOptions>;
  readonly hasBuddy: boolean;
}

const swim = { suspicionMultiplier: 5, suspicionConfirmations: 0, maxStretch: 1, maxPacketBytes: 1400 };
const probe = { maxStretch: 9, stretchTimeout: true };
const suspicion = { suspicionConfirmations: 3, maxSuspicionFactor: 6 };

/** All of Lifeguard, with the paper's α and β. */
export function lifeguard(suspicionMultiplier: number, maxSuspicionFactor: number): Configuration {
  return { options: { ...swim, ...probe, ...suspicion, suspicionMultiplier, maxSuspicionFactor }, hasBuddy: true };
}

export const configurations = {
  SWIM: { options: swim, hasBuddy: false },
  'LHA-Probe': { options: { ...swim, ...probe }, hasBuddy: false },
  'LHA-Suspicion': { options: { ...swim, ...suspicion }, hasBuddy: false },
  'Buddy System': { options: swim, hasBuddy: true },
  Lifeguard: lifeguard(5, 6),
} as const satisfies Record<string, Configuration>;

/** Creates a group whose first `slow` members start blocking after the quiet period. */
function createGroup(configuration: Configuration, slow: number, blockedMs: number, runningMs: number, seed: number) {
  const names = new Set<NodeId>();
  const blockedUntil = (now: number): number =>
    now < QUIET_MS ? now : now - ((now - QUIET_MS) % (blockedMs + runningMs)) + blockedMs;
  const make: MachineFactory = (options, state) => {
    if (names.size < slow) names.add(options.name);
    const machine = names.has(options.name) ? new BlockedMember(options, state, blockedUntil) : create(options, state);
    return configuration.hasBuddy ? machine : withoutBuddy(machine);
  };
  const group = new SimulatedGroup(MEMBERS, configuration.options, seed, null, make);
  group.run(QUIET_MS);
  return { group, isSlow: (name: NodeId) => names.has(name) };
}

/** Detection latencies for each blocked member that was declared failed, measured from the start of its block. */
export interface Latencies {
  /** The time until the first healthy member reported the failure. */
  readonly firstMs: readonly number[];
  /** The time until all healthy members reported the failure, if they all did. */
  readonly allMs: readonly number[];
}

/** The paper's Threshold experiment: members are blocked once. */
export function blockOnce(configuration: Configuration, slow: number, blockedMs: number, seed: number): Latencies {
  const { group, isSlow } = createGroup(configuration, slow, blockedMs, Infinity, seed);
  group.run(blockedMs + 2000); // long enough for the blocked members to refute their failure
  const failed = group.said.filter(({ type, by }) => type === 'failed' && !isSlow(by));
  const times = group.names
    .filter(isSlow)
    .map((name) => failed.filter(({ of }) => of === name).map(({ at }) => at - QUIET_MS));
  return {
    firstMs: times.flatMap((all) => all[0] ?? []),
    allMs: times.flatMap((all) => all[MEMBERS - slow - 1] ?? []),
  };
}

/** False positives and traffic while members were blocked repeatedly. */
export interface IntervalResult {
  /** Failure reports about healthy members: the paper's FP. */
  readonly falseAlarms: number;
  /** Failure reports about healthy members by healthy members: the paper's FP-. */
  readonly byHealthy: number;
  readonly messages: number;
  readonly bytes: number;
}

/** Total bytes are estimated by encoding one in this many messages. */
const SAMPLE_EVERY = 61;

/** The paper's Interval experiment: members are blocked repeatedly, until a block ends after two minutes. */
export function blockRepeatedly(
  configuration: Configuration,
  slow: number,
  blockedMs: number,
  runningMs: number,
  seed: number,
): IntervalResult {
  const { group, isSlow } = createGroup(configuration, slow, blockedMs, runningMs, seed);
  let bytes = 0;
  group.onMessage = (_from, _to, message) => {
    if (group.messages % SAMPLE_EVERY === 0) bytes += SAMPLE_EVERY * bytesOf(message);
  };
  const cycleMs = blockedMs + runningMs;
  group.run(Math.ceil((EXPERIMENT_MS - QUIET_MS - blockedMs) / cycleMs) * cycleMs + blockedMs);
  const falsePositives = group.said.filter(({ type, of }) => type === 'failed' && !isSlow(of));
  const byHealthy = falsePositives.filter(({ by }) => !isSlow(by)).length;
  return { falseAlarms: falsePositives.length, byHealthy, messages: group.messages, bytes };
}
