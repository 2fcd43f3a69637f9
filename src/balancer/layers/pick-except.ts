import { checkList } from '../../core/options.ts';
import type { Balancer, Lease } from '../balancer.ts';
import { pickWithView } from '../pick-view.ts';

/**
 * Picks a server other than the given ones, for example to retry a failed request. Hashing moves on to the next
 * preferred server. It costs one pick, or O(servers) if the strategy's first choice is excluded.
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
  const excluded = new Set(checkList('except', except, 'names'));
  return pickWithView(balancer, context, excluded.size === 0 ? undefined : { excluded });
}
