/** What a run of a scenario costs. All figures come from counters and the virtual clock, so they repeat exactly. */

/** The differences that are too small to matter, such as the time of one more election. */
const ALLOWANCES = {
  networkBytes: 100_000,
  packets: 200,
  writtenBytes: 100_000,
  writes: 200,
  readBytes: 2e6,
  reads: 100,
  /** The most that one member held: its log in memory, the writes that wait for its disk, and its send queues. */
  peakBytes: 1e6,
  /** The time spent waiting for a condition, such as a leader or a member that has caught up. */
  waitedMs: 2000,
  slowestCommandMs: 1000,
};

const FACTOR = 3;

export type Costs = Record<keyof typeof ALLOWANCES, number>;

const NAMES = Object.keys(ALLOWANCES) as (keyof Costs)[];

export const noCosts = (): Costs => Object.fromEntries(NAMES.map((name) => [name, 0])) as Costs;

/** Describes each cost in which one protocol is several times worse than another. */
export function excesses(runs: ReadonlyMap<string, Costs>): string[] {
  return NAMES.flatMap((name) => {
    const figures = [...runs].map(([protocol, costs]) => ({ protocol, cost: Math.round(costs[name]) }));
    const costs = figures.map(({ cost }) => cost);
    if (Math.max(...costs) <= FACTOR * Math.min(...costs) + ALLOWANCES[name]) return [];
    return `${name}: ${figures.map(({ protocol, cost }) => `${cost} on ${protocol}`).join(', ')}`;
  });
}
