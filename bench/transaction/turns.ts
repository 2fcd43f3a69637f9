import type { MeasuredCase } from '../harness.ts';
import { median } from '../statistics.ts';

/** Runs one transaction. @param slot - the index of the concurrent caller */
export type Work = (slot: number) => Promise<unknown>;

/**
 * Ways to run the same statements: in a local transaction, through the library, and with a minimal hand-written
 * protocol (`floor`).
 */
export interface Contenders {
  readonly local: Work;
  readonly ours: Work;
  readonly floor?: Work | undefined;
  /** A hand-written protocol that writes all the rows that the library writes. */
  readonly inFull?: Work | undefined;
  /** Waits for the library's background work, so that it does not slow down the next contender. */
  readonly rest?: () => Promise<unknown>;
}

/** Each contender's duration relative to the local transaction. */
export interface Ratios {
  readonly ours: number;
  readonly floor: number;
  readonly inFull: number;
}

/** Uncounted transactions per contender, which open connections and warm up the JIT. */
const WARM_UP = 1500;

/** A slow machine stops warming up after this time. */
const MAX_WARM_UP_MS = 10_000;

const warm = new Set<string>();

/**
 * Interleaves the contenders, so that machine noise affects them equally.
 *
 * @param name - identifies the comparison; only the first call for each name warms up
 */
export async function takeTurns(
  name: string,
  contenders: Contenders,
  seconds: number,
  concurrency: number,
): Promise<Ratios> {
  const { local, ours, floor, inFull, rest } = contenders;
  const works = [local, ours, floor, inFull].filter((work) => work !== undefined);
  const runBatch = (work: Work) => Promise.all(Array.from({ length: concurrency }, (_, slot) => work(slot)));
  const warmUpDeadline = performance.now() + (warm.has(name) ? 0 : MAX_WARM_UP_MS);
  for (let done = 0; done < WARM_UP && performance.now() < warmUpDeadline; done += concurrency)
    for (const work of works) await runBatch(work);
  warm.add(name);
  const times = works.map((): number[] => []);
  // Vary the order, since a contender may pay for its predecessor's leftover work.
  const orders = permutations([...works.entries()]);
  for (let turn = 0, end = performance.now() + seconds * 1000; performance.now() < end; turn++) {
    for (const [i, work] of orders[turn % orders.length]!) {
      const began = performance.now();
      await runBatch(work);
      times[i]!.push(performance.now() - began);
      await rest?.();
    }
  }
  const [localMs, oursMs, floorMs = NaN, inFullMs = NaN] = times.map(median) as [number, number, number?, number?];
  return { ours: oursMs / localMs, floor: floorMs / localMs, inFull: inFullMs / localMs };
}

/** Returns all permutations that keep the first item first. */
function permutations<Item>([first, ...others]: readonly Item[]): Item[][] {
  if (others.length === 0) return [[first!]];
  const tails = others.flatMap((next) => permutations([next, ...others.filter((other) => other !== next)]));
  return tails.map((tail) => [first!, ...tail]);
}

/**
 * Creates cases for the library and the floor from the same runs. `hasInFull` adds a case for the full hand-written
 * protocol.
 */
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
