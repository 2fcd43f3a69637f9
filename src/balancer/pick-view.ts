/**
 * Passes one request's restrictions to a balancer's `pick`, such as "skip the servers already tried". A set of such
 * restrictions is called a view. See docs/decisions/0047-reasons-and-views.md.
 */
import type { Balancer, Lease, PickView } from './balancer.ts';
import { EJECTED, EXCLUDED, setReasons } from './reasons.ts';

/** Picks a server with a view, from any balancer. */
export function pickWithView<Context>(balancer: Balancer<Context>, context: Context, view?: PickView): Lease {
  return view === undefined ? balancer.pick(context) : pickRestricted(balancer, context, view);
}

function pickRestricted<Context>(balancer: Balancer<Context>, context: Context, view: PickView): Lease {
  if (takesViews(balancer)) {
    const lease = balancer.pick(context, view);
    if (!view.excluded.has(lease.node)) return lease;
    // A subclass has not passed the view on, so it counts as a custom balancer.
    lease.done({ aborted: true });
  }
  return emulateView(balancer, view, () => balancer.pick(context, view));
}

/** Picks the given server with a view, from any balancer. */
export function pickNodeWithView(balancer: Balancer<never>, node: string, view?: PickView): Lease | undefined {
  if (view?.excluded.has(node)) return undefined;
  const needsEmulation = node === view?.lastResort && !takesViews(balancer);
  return needsEmulation
    ? emulateView(balancer, view, () => balancer.pickNode(node, view))
    : balancer.pickNode(node, view);
}

/** Whether a balancer is built in, or a subclass of one. `instanceof` would fail if the package is loaded twice. */
export function takesViews(balancer: object): boolean {
  return 'memberOf' in balancer || 'innerStateOf' in balancer;
}

/** Emulates a view for a custom balancer: changes the servers' availability for one pick. */
function emulateView<T>(balancer: Balancer<never>, { excluded, lastResort }: PickView, pick: () => T): T {
  const blocked = [...excluded].filter((node) => isAvailable(balancer, node));
  const isRevived = lastResort !== undefined && !takesViews(balancer) && !isAvailable(balancer, lastResort);
  const apply = (isRestricted: boolean): void => {
    for (const node of blocked) setReasons(balancer, node, isRestricted ? EXCLUDED : 0);
    if (isRevived) setReasons(balancer, lastResort, isRestricted ? 0 : EJECTED);
  };
  apply(true);
  try {
    return pick();
  } finally {
    apply(false);
  }
}

function isAvailable(balancer: Balancer<never>, node: string): boolean {
  if (balancer.stateOf !== undefined) return balancer.stateOf(node)?.available === true;
  const lease = balancer.pickNode(node);
  lease?.done({ aborted: true });
  return lease !== undefined;
}
