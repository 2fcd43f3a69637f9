/**
 * Set operations on causal contexts. A causal context is a set of events (also called dots), each an actor's id with a
 * sequence number. For each actor, `vector` counts its events up to the first gap, and `beyond` lists the ranges after
 * that gap.
 */
import { addDots, emptyContext, type CausalContext } from '../../clock/context.ts';
import type { NodeId } from '../../core/node-id.ts';

/** One actor's events as inclusive ranges, ascending and flattened: `[first, last, first, last, ...]`. */
type EventRanges = readonly number[];

/** Yields each range of consecutive events as `[actor, first, last]`. */
export function* eventRangesOf(context: CausalContext): Generator<[NodeId, number, number], void, undefined> {
  for (const actor of actorsOf(context)) {
    const ranges = rangesOfActor(context, actor);
    for (let i = 0; i < ranges.length; i += 2) yield [actor, ranges[i]!, ranges[i + 1]!];
  }
}

/** The events of `context` that are not in `other`. O(ranges). */
export function without(context: CausalContext, other: CausalContext): CausalContext {
  const rest = emptyContext();
  for (const actor of actorsOf(context)) {
    if (context.beyond[actor] === undefined && context.vector[actor]! <= (other.vector[actor] ?? 0)) continue;
    const excluded = rangesOfActor(other, actor);
    const ranges = rangesOfActor(context, actor);
    let at = 0;
    for (let i = 0; i < ranges.length; i += 2) {
      let first = ranges[i]!;
      const last = ranges[i + 1]!;
      while (at < excluded.length && excluded[at + 1]! < first) at += 2;
      for (let next = at; next < excluded.length && excluded[next]! <= last; next += 2) {
        if (excluded[next]! > first) addDots(rest, actor, first, excluded[next]! - 1);
        first = excluded[next + 1]! + 1;
      }
      if (first <= last) addDots(rest, actor, first, last);
    }
  }
  return rest;
}

/** The events that two sets share. */
export function intersection(context: CausalContext, other: CausalContext): CausalContext {
  return without(context, without(context, other));
}

/** Whether a set has no events. */
export function isEmpty({ vector, beyond }: CausalContext): boolean {
  for (const actor in vector) if (vector[actor]! > 0) return false;
  for (const _ in beyond) return false;
  return true;
}

/** How many events a set has. */
export function sizeOf(context: CausalContext): number {
  let size = 0;
  for (const [, first, last] of eventRangesOf(context)) size += last - first + 1;
  return size;
}

function actorsOf({ vector, beyond }: CausalContext): Iterable<NodeId> {
  const actors = Object.keys(vector);
  for (const actor in beyond) if (!(actor in vector)) actors.push(actor);
  return actors;
}

function rangesOfActor({ vector, beyond }: CausalContext, actor: NodeId): EventRanges {
  const contiguousCount = vector[actor] ?? 0;
  const laterRanges = beyond[actor] ?? [];
  return contiguousCount > 0 ? [1, contiguousCount, ...laterRanges] : laterRanges;
}
