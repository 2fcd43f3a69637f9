/**
 * Infers the order of the values in a FIFO queue's history, to prune the linearizability search. A value's lifetime
 * consists of the time spans in which it can have been enqueued and dequeued.
 */
import type { PrecedencePair } from './precedence.ts';
import type { ValueLifetime } from './queue-lifetimes.ts';

/**
 * Narrows the enqueue and dequeue spans to a fixed point, using the FIFO rule: a value is enqueued before another
 * exactly if it is dequeued before it. Returns false if a span becomes empty, in which case no valid order exists. For
 * complete histories of distinct values this test is sufficient (Henzinger, Sezgin & Vafeiadis, "Aspect-oriented
 * linearizability proofs", 2013, section 4). Takes O(n log n) time.
 */
export function narrowSpans(lifetimes: readonly ValueLifetime[]): boolean {
  for (;;) {
    const hasChanged = [
      enforceEnqueueFirst(lifetimes),
      propagateOrder(lifetimes, 'enqueueSpan', 'dequeueSpan'),
      propagateOrder(lifetimes, 'dequeueSpan', 'enqueueSpan'),
    ];
    if (
      lifetimes.some(
        ({ enqueueSpan, dequeueSpan }) => enqueueSpan.from > enqueueSpan.until || dequeueSpan.from > dequeueSpan.until,
      )
    )
      return false;
    if (!hasChanged.includes(true)) return true;
  }
}

/** Applies the rule that a value is enqueued before it is dequeued. Returns whether a span changed. */
function enforceEnqueueFirst(lifetimes: readonly ValueLifetime[]): boolean {
  let hasChanged = false;
  for (const { enqueueSpan, dequeueSpan } of lifetimes) {
    if (enqueueSpan.from <= dequeueSpan.from && enqueueSpan.until <= dequeueSpan.until) continue;
    dequeueSpan.from = Math.max(dequeueSpan.from, enqueueSpan.from);
    enqueueSpan.until = Math.min(enqueueSpan.until, dequeueSpan.until);
    hasChanged = true;
  }
  return hasChanged;
}

/**
 * If one value's `source` event certainly precedes another's, narrows their `target` spans to the same order. Returns
 * whether a span changed.
 */
function propagateOrder(
  lifetimes: readonly ValueLifetime[],
  source: 'enqueueSpan' | 'dequeueSpan',
  target: 'enqueueSpan' | 'dequeueSpan',
): boolean {
  const byEnd = lifetimes.map((lifetime) => ({ at: lifetime[source].until, span: lifetime[target] })).sort(byTime);
  const byStart = lifetimes.map((lifetime) => ({ at: lifetime[source].from, span: lifetime[target] })).sort(byTime);
  let hasChanged = false;
  let [next, latest] = [0, -Infinity];
  for (const { at, span } of byStart) {
    for (; next < byEnd.length && byEnd[next]!.at < at; next++) latest = Math.max(latest, byEnd[next]!.span.from);
    if (latest <= span.from) continue;
    span.from = latest;
    hasChanged = true;
  }
  let [last, earliest] = [byStart.length - 1, Infinity];
  for (const { at, span } of byEnd.reverse()) {
    for (; last >= 0 && byStart[last]!.at > at; last--) earliest = Math.min(earliest, byStart[last]!.span.until);
    if (earliest >= span.until) continue;
    span.until = earliest;
    hasChanged = true;
  }
  return hasChanged;
}

interface Timed {
  readonly at: number;
}

function byTime(a: Timed, b: Timed): number {
  return a.at === b.at ? 0 : a.at - b.at; // Infinity - Infinity would be NaN
}

/**
 * Sorts narrowed lifetimes so that each value follows all values that certainly precede it. Sorting by the four bounds
 * of the spans achieves that: a predecessor has no later bound, and at least one earlier bound.
 *
 * Two adjacent values with no certain order can be swapped, provided that the dequeue of each, if any, is known.
 * Suppose y is enqueued at p, and x directly after it at q. Then x can instead be enqueued at max(p,
 * x.enqueueSpan.from), and y at min(q, y.enqueueSpan.until), which is no earlier. Their dequeues can be swapped
 * likewise. No other enqueue or dequeue lies between them, and the queue is still empty wherever it was, except between
 * y and x. So if any valid order exists, one exists in which adjacent values follow this sort order.
 */
export function sortLifetimes(lifetimes: readonly ValueLifetime[]): ValueLifetime[] {
  const boundsOf = ({ enqueueSpan, dequeueSpan }: ValueLifetime): readonly number[] => [
    dequeueSpan.until,
    enqueueSpan.until,
    enqueueSpan.from,
    dequeueSpan.from,
  ];
  return lifetimes
    .map((lifetime) => ({ lifetime, at: boundsOf(lifetime) }))
    .sort((a, b) => {
      const i = a.at.findIndex((bound, k) => bound !== b.at[k]);
      return i === -1 ? 0 : a.at[i]! - b.at[i]!;
    })
    .map(({ lifetime }) => lifetime);
}

/**
 * Returns ordering constraints between overlapping enqueues: a value that is certainly dequeued first must be enqueued
 * first. Linear in the number of overlapping pairs.
 *
 * @param mayOvertake - whether the later of two values in the order of {@link sortLifetimes} may still be enqueued
 *   first
 */
export function enqueueConstraints(
  ordered: readonly ValueLifetime[],
  mayOvertake: (later: ValueLifetime, earlier: ValueLifetime) => boolean,
): PrecedencePair[] {
  const ranks = new Map(ordered.map((lifetime, rank) => [lifetime, rank]));
  const required = ordered
    .filter(({ enqueueSpan }) => enqueueSpan.until !== Infinity)
    .sort((a, b) => a.enqueueSpan.from - b.enqueueSpan.from);
  const pairs: PrecedencePair[] = [];
  let overlapping: ValueLifetime[] = [];
  for (const lifetime of required) {
    overlapping = overlapping.filter(({ enqueueSpan }) => enqueueSpan.until >= lifetime.enqueueSpan.from);
    for (const other of overlapping) {
      const [earlier, later] = ranks.get(lifetime)! < ranks.get(other)! ? [lifetime, other] : [other, lifetime];
      const isCertain = earlier.dequeueSpan.until < later.dequeueSpan.from;
      if (isCertain || !mayOvertake(later, earlier)) pairs.push([earlier.enqueueIndex, later.enqueueIndex]);
    }
    overlapping.push(lifetime);
  }
  return pairs;
}

/**
 * Whether a dequeue can find the queue empty after `first` is dequeued and before `second` is enqueued. If all
 * lifetimes are known, this is the only reason why two values might have to deviate from the order of
 * {@link sortLifetimes}.
 */
export function mayBeEmptyBetween(
  first: ValueLifetime,
  second: ValueLifetime,
  empty: readonly ValueLifetime[],
): boolean {
  const [from, until] = [first.dequeueSpan.from, second.enqueueSpan.until];
  return from <= until && empty.some(({ enqueueSpan }) => enqueueSpan.from <= until && enqueueSpan.until >= from);
}
