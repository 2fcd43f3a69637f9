import { median, type MeasuredCase } from '../harness.js';

/** Does one transaction. @param slot - tells apart those that run at the same time */
export type Work = (slot: number) => Promise<unknown>;

/** The same statements in a local transaction, by the library, and by the protocol written by hand. */
export interface Contenders {
  readonly local: Work;
  readonly ours: Work;
  readonly floor?: Work | undefined;
}

/** How many times as long as the local transaction each takes. */
export interface Ratios {
  readonly ours: number;
  readonly floor: number;
}

/** Transactions of each contender that are not counted: they open connections, and have the code compiled. */
const WARM_UP = 1500;

/** A slow machine stops warming up after this time. */
const MAX_WARM_UP_MS = 10_000;

const warm = new Set<string>();

/**
 * Lets the contenders take turns, so that what disturbs the machine disturbs all.
 *
 * @param name - the first call with a name warms up
 */
export async function takeTurns(
  name: string,
  contenders: Contenders,
  seconds: number,
  atOnce: number,
): Promise<Ratios> {
  const { local, ours, floor } = contenders;
  const works = floor === undefined ? [local, ours] : [local, ours, floor];
  const all = (work: Work) => Promise.all(Array.from({ length: atOnce }, (_, slot) => work(slot)));
  const warmBy = performance.now() + (warm.has(name) ? 0 : MAX_WARM_UP_MS);
  for (let done = 0; done < WARM_UP && performance.now() < warmBy; done += atOnce)
    for (const work of works) await all(work);
  warm.add(name);
  const times = works.map((): number[] => []);
  const order = [...works.entries()];
  for (const end = performance.now() + seconds * 1000; performance.now() < end;) {
    order.push(...order.splice(1).reverse()); // each follows each other one as often: it may pay for what that left to do
    for (const [i, work] of order) {
      const began = performance.now();
      await all(work);
      times[i]!.push(performance.now() - began);
    }
  }
  const [localMs, oursMs, floorMs = NaN] = times.map(median) as [number, number, number?];
  return { ours: oursMs / localMs, floor: floorMs / localMs };
}

/** Ours and the floor as two cases, both from the same turns. */
export function withFloor(name: string, compare: (seconds: number) => Promise<Ratios>): MeasuredCase[] {
  let last: Ratios;
  return [
    { name, unit: 'ratio', measure: async (seconds) => (last = await compare(seconds)).ours },
    { name, unit: 'ratio', peer: 'by hand', measure: () => last.floor },
  ];
}
