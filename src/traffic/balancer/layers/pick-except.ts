import { checkList } from '../../../base/core/options.js';
import type { Balancer, Lease } from '../balancer.js';
import { checkBalancer } from '../checks.js';
import { Members, type Member } from '../members.js';
import { withAllInside, type Layer } from './layer.js';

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
  ...call: [Iterable<string>] | [Context, Iterable<string>]
): Lease {
  const [context, except] = (call.length === 1 ? [undefined, call[0]] : call) as [Context, Iterable<string>];
  const closing = checkList('except', except, 'names');
  const within = [...withAllInside(checkBalancer('balancer', balancer, 'pick'))];
  // Update the layers first: an ejection that ended during the pick would make an excluded server available.
  for (const inside of within) (inside as Partial<Layer>).update?.();
  const closed: [Balancer<Context>, string][] = [];
  for (const inside of within) {
    if (!(inside instanceof Members)) continue;
    for (const node of closing)
      if ((inside as Members<Member, Context>).memberOf(node)?.available) closed.push([inside, node]);
  }
  for (const [strategy, node] of closed) strategy.setAvailable(node, false);
  try {
    return balancer.pick(context);
  } finally {
    for (const [strategy, node] of closed) strategy.setAvailable(node, true);
  }
}
