/**
 * The experiments of Das, Gupta & Motivala, "SWIM" (2002, section 5): a period of 2 s, one indirect probe, and updates
 * piggybacked only on pings and acks.
 */
import type { MembershipMachineOptions } from 'quorate/membership';
import { SimulatedGroup } from './group.ts';

type Options = Partial<MembershipMachineOptions>;

const PERIOD_MS = 2000;
const NEVER_MS = 2 ** 40;

/**
 * The paper retransmits an update 3 ⌈ln(n + 1)⌉ times, and uses as many periods as the suspicion timeout. Integer
 * multiples of log10 are within 7 % of that.
 */
function createGroup(size: number, seed: number, options: Options = {}): SimulatedGroup {
  const times = 3 * Math.ceil(Math.log(size + 1));
  const paper: Options = {
    probeIntervalMs: PERIOD_MS,
    indirectProbes: 1,
    retransmitMultiplier: Math.round(times / Math.ceil(Math.log10(size + 1))),
    suspicionMultiplier: Math.round(times / Math.max(1, Math.log10(size))),
    suspicionConfirmations: 0,
    maxStretch: 1,
    gossipIntervalMs: NEVER_MS,
    gossipFanout: 1,
    syncIntervalMs: NEVER_MS,
  };
  const group = new SimulatedGroup(size, { ...paper, ...options }, seed, null);
  group.run(PERIOD_MS * (2 + group.random() * (size - 1))); // advance to a random point in the probe cycle
  return group;
}

/**
 * The expected value of {@link periodsToDetect} with uniformly random ping targets. Tends to e / (e - 1) for large
 * groups.
 */
export function expectedPeriodsToDetect(size: number): number {
  return 1 / (1 - (1 - 1 / (size - 1)) ** (size - 1));
}

/**
 * The number of periods until a crashed member is first pinged, as counted in the paper. Suspicion follows one period
 * later.
 */
export function periodsToDetect(size: number, seed: number): number {
  const group = createGroup(size, seed);
  const at = group.now;
  group.crash(group.names[0]!, NEVER_MS);
  while (group.said.length === 0) group.run(PERIOD_MS);
  return Math.max(1, Math.ceil((group.said[0]!.at - at) / PERIOD_MS - 1));
}

/**
 * Measures an idle group: messages per member per period, and the longest gap in periods between pings for any pair of
 * members.
 */
export function measureIdle(size: number, seed: number): { readonly messages: number; readonly longestGap: number } {
  const group = createGroup(size, seed);
  const pingedAt = new Map<string, number>();
  let longestMs = 0;
  group.onMessage = (from, to, { type }) => {
    if (type !== 'ping') return;
    longestMs = Math.max(longestMs, group.now - (pingedAt.get(`${from} ${to}`) ?? group.now));
    pingedAt.set(`${from} ${to}`, group.now);
  };
  const [before, periods] = [group.messages, 10 * size];
  group.run(periods * PERIOD_MS);
  return { messages: (group.messages - before) / periods / size, longestGap: Math.round(longestMs / PERIOD_MS) };
}

/** The number of periods for one member's update to reach each other member. */
export function periodsToInfect(size: number, seed: number): number[] {
  const group = createGroup(size, seed);
  const at = group.now;
  group.describe(group.names[0]!, { version: '2' });
  group.run(15 * PERIOD_MS);
  return group.said.map((event) => (event.at - at) / PERIOD_MS);
}

/** The expected share of pings that lead to a false suspicion. The paper's bound has an extra factor of e / (e - 1). */
export function expectedSuspicionRate(loss: number, helpers: number): number {
  return (1 - (1 - loss) ** 2) * (1 - (1 - loss) ** 4) ** helpers;
}

/** The effect of message loss on a group of 17 healthy members. */
export interface LossResult {
  readonly pings: number;
  /** Without the suspicion mechanism, each suspicion would be a false positive. */
  readonly suspicions: number;
  /** The number of members that were never declared failed. */
  readonly kept: number;
}

/** Reproduces figure 4 of the paper (175 s), except that all members are present from the start. */
export function measureLoss(loss: number, helpers: number, seed: number): LossResult {
  const [size, periods] = [17, 87.5];
  const group = createGroup(size, seed, { indirectProbes: helpers });
  group.lose(loss);
  group.run(PERIOD_MS); // skip the pings that were sent before the loss began
  const before = group.accusations;
  group.run(periods * PERIOD_MS);
  const lost = new Set(group.said.filter(({ type }) => type === 'failed').map(({ of }) => of));
  return { pings: size * periods, suspicions: group.accusations - before, kept: size - lost.size };
}
