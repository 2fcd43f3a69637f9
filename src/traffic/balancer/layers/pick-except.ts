import { checkList } from '../../../base/core/options.js';
import type { Balancer, Lease } from '../balancer.js';
import { checkBalancer } from '../checks.js';
import { Members, type Member } from '../members.js';
import { walkLayers, type Layer } from './layer.js';

/**
 * Picks a server other than the given ones, for example to retry a failed request. Hashing moves on to the next
 * preferred server. O(servers), so do not use it for every request.
 *
 * @throws NoNodeError if no other server is available
 */
export function pickExcept<Context>(balancer: Balancer<Context>, context: Context, except: Iterable<string>): Lease;
export function pickExcept(balancer: Balancer, except: Iterable<string>): Lease;
export function pickExcept<Context>(
  balancer: Balancer<Context>,
  ...args: [Iterable<string>] | [Context, Iterable<string>]
): Lease {
  const [context, except] = (args.length === 1 ? [undefined, args[0]] : args) as [Context, Iterable<string>];
  const excluded = checkList('except', except, 'names');
  const layers = [...walkLayers(checkBalancer('balancer', balancer, 'pick'))];
  // Servers are excluded by marking them unavailable for one pick. Apply time-based changes first: an ejection that
  // expired during the pick would mark an excluded server available again.
  for (const layer of layers) (layer as Partial<Layer>).update?.();
  const disabled: [Balancer<Context>, string][] = [];
  for (const layer of layers) {
    if (!(layer instanceof Members)) continue;
    for (const node of excluded)
      if ((layer as Members<Member, Context>).memberOf(node)?.available) disabled.push([layer, node]);
  }
  for (const [strategy, node] of disabled) strategy.setAvailable(node, false);
  try {
    return balancer.pick(context);
  } finally {
    for (const [strategy, node] of disabled) strategy.setAvailable(node, true);
  }
}
