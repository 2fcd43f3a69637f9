import { addDots, emptyContext, type CausalContext } from '../../base/clock/context.js';
import type { NodeId } from '../../base/core/node-id.js';

/** One actor's events as inclusive ranges, ascending and flattened: `[first, last, first, last, ...]`. */
type Runs = readonly number[];

/** Yields each range of consecutive events as `[actor, first, last]`. */
export function* runsOf(context: CausalContext): Generator<[NodeId, number, number], void, undefined> {
  for (const actor of actorsOf(context)) {
    const runs = runsOfActor(context, actor);
    for (let i = 0; i < runs.length; i += 2) yield [actor, runs[i]!, runs[i + 1]!];
  }
}

/** The events of `context` that are not in `other`. O(ranges). */
export function without(context: CausalContext, other: CausalContext): CausalContext {
  const rest = emptyContext();
  for (const actor of actorsOf(context)) {
    const known = runsOfActor(other, actor);
    const runs = runsOfActor(context, actor);
    let at = 0;
    for (let i = 0; i < runs.length; i += 2) {
      let first = runs[i]!;
      const last = runs[i + 1]!;
      while (at < known.length && known[at + 1]! < first) at += 2;
      for (let next = at; next < known.length && known[next]! <= last; next += 2) {
        if (known[next]! > first) addDots(rest, actor, first, known[next]! - 1);
        first = known[next + 1]! + 1;
      }
      if (first <= last) addDots(rest, actor, first, last);
    }
  }
  return rest;
}

/** The events that two sets share. */
export function common(context: CausalContext, other: CausalContext): CausalContext {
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
  for (const [, first, last] of runsOf(context)) size += last - first + 1;
  return size;
}

function actorsOf({ vector, beyond }: CausalContext): Iterable<NodeId> {
  const actors = Object.keys(vector);
  for (const actor in beyond) if (!(actor in vector)) actors.push(actor);
  return actors;
}

function runsOfActor({ vector, beyond }: CausalContext, actor: NodeId): Runs {
  const first = vector[actor] ?? 0;
  const others = beyond[actor] ?? [];
  return first > 0 ? [1, first, ...others] : others;
}
