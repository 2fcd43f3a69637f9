/** The networks and loads that the stress tests of the replicated logs share. */
import type { Load, Setup } from './cluster.ts';

export const WAN = { mbitPerSecond: 20, roundTripMs: 150 } satisfies Setup;

export const LOSSLESS = {
  'an ordered link': { ...WAN, isOrdered: true },
  'a link on which small packets overtake large ones': { ...WAN, isParallel: true },
  'a link with jitter and redelivery': { ...WAN, jitterMs: 60, redelivery: 0.02 },
} satisfies Record<string, Setup>;

/** Each uses half of the capacity of {@link WAN}. */
export const HALF_LOADS = {
  'steady commands': { bytes: 25_000, everyMs: 20 },
  'commands of 1 MB': { bytes: 1e6, everyMs: 800 },
  'bursts of 6 MB': { bytes: 50_000, count: 120, everyMs: 4800 },
} satisfies Record<string, Load>;

export const LIGHT_LOAD: Load = { bytes: 10, everyMs: 200 };

/** Lets a member that was down for a moment need a snapshot. */
export const SHORT_LOG = { trailingEntries: 1 };

/** The share of the bandwidth of {@link WAN} that a transfer has used. */
export const utilization = (megabytes: number, ms: number): number => (8000 * megabytes) / ms / WAN.mbitPerSecond;
