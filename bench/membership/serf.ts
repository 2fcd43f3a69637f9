/**
 * Compares groups with default options (the same as Serf's) with the convergence simulator in Serf's documentation.
 * That simulator is a formula: an update spreads on a logistic curve, and every gossip round sends and receives full
 * packets.
 */
import { bytesOf, SimulatedGroup } from './group.ts';

const GOSSIP_MS = 200;
const FANOUT = 3;
const PACKET_BYTES = 1400;
const PROBE_MS = 1000;
const SUSPICION_MULTIPLIER = 4;

/** The maximum traffic per member per second according to Serf's simulator: 328 kbit. */
export const SERF_BYTES = (2 * FANOUT * PACKET_BYTES * 1000) / GOSSIP_MS;

/** The settings of serf's simulator. */
export interface Setting {
  readonly size: number;
  /** The share of messages that are lost. */
  readonly loss: number;
  /** The share of members that have crashed but are not yet detected. */
  readonly crashed: number;
}

/** The time for an update to reach `share` of the members, according to Serf's simulator. */
export function serfSpreadMs({ size, loss, crashed }: Setting, share: number): number {
  const growth = (FANOUT / 2) * (1 - loss) * (1 - crashed);
  return (GOSSIP_MS * Math.log(((size + 1) * share) / (1 - share))) / growth;
}

/**
 * The mean time until `share` of the members know of a crash. Serf publishes no such figure, so this sums its defaults:
 * one interval until the first ping, one for the ping, the minimum suspicion timeout, and the simulator's spread time.
 */
export function serfDetectionMs(setting: Setting, share: number): number {
  return PROBE_MS * (2 + SUSPICION_MULTIPLIER * Math.log10(setting.size)) + serfSpreadMs(setting, share);
}

function createGroup({ size, loss }: Setting, seed: number): SimulatedGroup {
  const group = new SimulatedGroup(size, {}, seed, null);
  group.lose(loss);
  group.run(PROBE_MS * (2 + group.random()));
  return group;
}

/** Crashes the last members, and returns how many are left. */
function crash(group: SimulatedGroup, count: number): number {
  const left = group.names.length - count;
  for (const name of group.names.slice(left)) group.crash(name, 2 ** 40);
  return left;
}

/** Returns each member's delay from `since` to its event; `Infinity` for members without an event. */
function delays(events: readonly { readonly at: number }[], since: number, members: number): number[] {
  return Array.from({ length: members }, (_, i) => (events[i]?.at ?? Infinity) - since);
}

/** Returns the time for a broadcast to reach each live member. */
export function spreadMs(setting: Setting, seed: number): number[] {
  const group = createGroup(setting, seed);
  const living = crash(group, Math.round(setting.crashed * setting.size));
  const at = group.now;
  group.broadcast(group.names[0]!, new Uint8Array(100));
  group.run(4000);
  const deliveries = group.said.filter(({ type }) => type === 'event');
  return delays(deliveries, at, living);
}

/** Returns the time for each live member to report a crash. */
export function detectionMs(setting: Setting, seed: number): number[] {
  const group = createGroup(setting, seed);
  const living = crash(group, 1);
  const at = group.now;
  const failed = () => group.said.filter(({ type, of }) => type === 'failed' && of === group.names[living]);
  while (failed().length < living && group.now < at + 60_000) group.run(PROBE_MS);
  return delays(failed(), at, living);
}

/** Bytes sent and received per member per second while gossip is saturated, excluding transport overhead. */
export function busiestBytes(size: number, seed: number): number {
  const group = createGroup({ size, loss: 0, crashed: 0 }, seed);
  for (let i = 0; i < 500; i++) group.broadcast(group.names[i % size]!, new Uint8Array(100));
  group.run(2000);
  let bytes = 0;
  group.onMessage = (_from, _to, message) => (bytes += 2 * bytesOf(message));
  group.run(1000);
  return bytes / size;
}
