import { seededRandom } from '../../src/entries/core.ts';
import { LinkStatistics, type LinkEstimate } from '../../src/entries/detector.ts';

export interface Heartbeat {
  readonly at: number;
  readonly sequence: number;
  readonly sentAt: number;
}

/** Estimates a simulated link with a heartbeat every 10 ms, 2% loss and a mean delay of 20 ms. */
export function measureLink(
  options: { offsetMs?: number; synchronisedClocks?: boolean; seed?: number } = {},
): LinkEstimate {
  const { offsetMs = 0, synchronisedClocks = false, seed = 1 } = options;
  const random = seededRandom(seed);
  const link = new LinkStatistics({ windowSize: 20_000, synchronisedClocks });
  const arrivals: Heartbeat[] = [];
  for (let sequence = 0; sequence < 50_000; sequence++) {
    const sentAt = sequence * 10;
    if (random() >= 0.02) arrivals.push({ at: sentAt - 20 * Math.log(1 - random()), sequence, sentAt });
  }
  arrivals.sort((one, other) => one.at - other.at); // many heartbeats are reordered
  for (const { at, sequence, sentAt } of arrivals) link.heartbeat(at, sequence, sentAt + offsetMs);
  return link.estimate();
}
