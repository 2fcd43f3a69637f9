import type { Clock } from '../../core/index.js';
import type { Endpoint } from '../../health/index.js';
import type { RegisteredInstance } from './service-instance.js';
import { ask, within } from './waiting.js';

interface Known {
  readonly instance: RegisteredInstance;
  /** When it leaves the list. */
  readonly until: number;
}

/** The servers of lists of instances. One that is missing without a word stays for a while. */
export async function* endpointsOf(
  lists: AsyncIterator<readonly RegisteredInstance[], void>,
  clock: Clock,
  graceMs: number,
): AsyncGenerator<readonly Endpoint[], void> {
  let known: ReadonlyMap<string, Known> = new Map();
  let last = '';
  let next = ask(lists);
  for (;;) {
    const firstEnd = Math.min(...Array.from(known.values(), ({ until }) => until));
    const result = await within(next, clock, firstEnd - clock.now());
    if (result?.done === true) return;
    if (result !== undefined) {
      next = ask(lists);
      known = update(known, result.value, clock.now() + graceMs);
    }
    known = new Map(Array.from(known).filter(([, { until }]) => until > clock.now()));
    const endpoints = Array.from(known.values(), ({ instance }) => toEndpoint(instance));
    const text = JSON.stringify(endpoints);
    if (text !== last) yield endpoints;
    last = text;
  }
}

function update(
  known: ReadonlyMap<string, Known>,
  found: readonly RegisteredInstance[],
  graceEnd: number,
): ReadonlyMap<string, Known> {
  const updated = new Map(found.map((instance) => [instance.address, { instance, until: Infinity }]));
  for (const [address, { instance, until }] of known) {
    if (updated.has(address) || instance.isDraining) continue;
    updated.set(address, { instance, until: Math.min(until, graceEnd) });
  }
  return updated;
}

/** Tells `followEndpoints` that each entry is the word of another process: an invalid one must not hide the others. */
export function skippingInvalid<Source extends object>(source: Source): Source {
  return Object.assign(source, { skipInvalid: true });
}

/** What balancers get of an instance. */
export function toEndpoint({ address, weight, zone, isDraining }: RegisteredInstance): Endpoint {
  const share = isDraining ? 0 : weight;
  return {
    node: address,
    ...(share === undefined ? {} : { weight: share }),
    ...(zone === undefined ? {} : { zone }),
  };
}
