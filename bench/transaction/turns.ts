import type { MeasuredCase } from '../harness.js';
import { median } from '../statistics.js';

/** Does one transaction. @param slot - tells apart those that run at the same time */
export type Work = (slot: number) => Promise<unknown>;

/** The same statements in a local transaction, by the library, and by the protocol written by hand. */
export interface Contenders {
  readonly local: Work;
  readonly ours: Work;
  readonly floor?: Work | undefined;
  /** By hand too, with all the rows that the library writes. */
  readonly inFull?: Work | undefined;
  /** Waits for what the library does after its answer, so that it slows no other contender. */
  readonly rest?: () => Promise<unknown>;
}

/** How many times as long as the local transaction each takes. */
export interface Ratios {
  readonly ours: number;
  readonly floor: number;
  readonly inFull: number;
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
  const { local, ours, floor, inFull, rest } = contenders;
  const works = [local, ours, floor, inFull].filter((work) => work !== undefined);
  const all = (work: Work) => Promise.all(Array.from({ length: atOnce }, (_, slot) => work(slot)));
  const warmBy = performance.now() + (warm.has(name) ? 0 : MAX_WARM_UP_MS);
  for (let done = 0; done < WARM_UP && performance.now() < warmBy; done += atOnce)
    for (const work of works) await all(work);
  warm.add(name);
  const times = works.map((): number[] => []);
  const orders = ordersOf([...works.entries()]); // each follows each other one as often: it may pay for what that left to do
  for (let turn = 0, end = performance.now() + seconds * 1000; performance.now() < end; turn++) {
    for (const [i, work] of orders[turn % orders.length]!) {
      const began = performance.now();
      await all(work);
      times[i]!.push(performance.now() - began);
      await rest?.();
    }
  }
  const [localMs, oursMs, floorMs = NaN, inFullMs = NaN] = times.map(median) as [number, number, number?, number?];
  return { ours: oursMs / localMs, floor: floorMs / localMs, inFull: inFullMs / localMs };
}

/** All orders of some items that begin with the first one. */
function ordersOf<Item>([first, ...others]: readonly Item[]): Item[][] {
  if (others.length === 0) return [[first!]];
  const tails = others.flatMap((next) => ordersOf([next, ...others.filter((other) => other !== next)]));
  return tails.map((tail) => [first!, ...tail]);
}

/** Ours and the floor as two cases, both from the same turns; with `hasInFull` that as a third one. */
export function withFloor(
  name: string,
  compare: (seconds: number) => Promise<Ratios>,
  hasInFull = false,
): MeasuredCase[] {
  const rounds: Promise<Ratios>[] = [];
  const caseOf = (figure: keyof Ratios): MeasuredCase => {
    let round = 0;
    return { name, unit: 'ratio', measure: async (seconds) => (await (rounds[round++] ??= compare(seconds)))[figure] };
  };
  return [
    caseOf('ours'),
    { ...caseOf('floor'), peer: 'by hand' },
    ...(hasInFull ? [{ ...caseOf('inFull'), peer: 'by hand, all rows' }] : []),
  ];
}
