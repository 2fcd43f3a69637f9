/**
 * Applies one request's restrictions to a balancer's `pick`, such as "skip the servers already tried". A set of such
 * restrictions is called a view. See docs/decisions/0047-reasons-and-views.md.
 */
import type { Balancer } from './balancer.ts';
import { EJECTED, EXCLUDED, setReasons } from './reasons.ts';

/** The restrictions of one request. They apply to a single pick, and do not change any server's state. */
export interface PickView {
  /** The servers that the request must not get, usually because it has tried them. */
  readonly excluded: ReadonlySet<string>;
  /** Whether the request has had an attempt before. A sticky session then moves only if this attempt succeeds. */
  readonly isRetry?: boolean;
  /** The servers that earlier attempts of the request did not reach. */
  readonly unreachable?: ReadonlySet<string>;
  /** Whether the request may get an ejected server if no other is left. @defaultValue true */
  readonly allowsLastResort?: boolean;
  /** The ejected server that `OutlierEjection` has chosen as the last resort. */
  readonly lastResort?: string | undefined;
}

/** The internal members through which built-in balancers get a view. */
export interface TakesView {
  /** The view of the pick in progress; undefined for a plain pick. */
  pickView: PickView | undefined;
  /** Runs a pick of a layer, with the same view on the balancer that it wraps. */
  withInnerView?<T>(pick: () => T): T;
}

/**
 * Runs a synchronous pick with a view applied. The view is stored on the balancer during the call. It is not passed as
 * an argument, because a subclass that overrides `pick` would not forward it.
 */
export function withView<T>(
  balancer: Balancer<never> & Partial<TakesView>,
  view: PickView | undefined,
  pick: () => T,
): T {
  if (view === undefined) return pick();
  if (!('pickView' in balancer)) return withAvailabilityOf(balancer, view, pick);
  const pickWithView = (): T => withBuiltInView(balancer, view, pick);
  // A strategy that overrides `setAvailable` may track availability itself and ignore `pickView`. So also mark the
  // excluded servers as unavailable during the pick.
  const base = membersPrototypeOf(balancer);
  const tracksAvailability = base !== null && balancer.setAvailable !== base.setAvailable;
  return tracksAvailability ? withAvailabilityOf(balancer, { excluded: view.excluded }, pickWithView) : pickWithView();
}

/**
 * Finds the prototype of `Members`, the strategies' base class, in a balancer's prototype chain; `null` if it is
 * absent. It checks for a method instead of using `instanceof`, because the package may be loaded twice.
 */
function membersPrototypeOf(balancer: Balancer<never>): Balancer<never> | null {
  const prototype = Object.getPrototypeOf(balancer) as Balancer<never> | null;
  return prototype === null || Object.hasOwn(prototype, 'memberOf') ? prototype : membersPrototypeOf(prototype);
}

/**
 * Sets the balancer's `pickView`, if it has that field, during `pick`. Unlike {@link withView}, it does not mark the
 * excluded servers as unavailable; the caller must do that if the balancer needs it.
 */
export function withBuiltInView<T>(
  balancer: Balancer<never> & Partial<TakesView>,
  view: PickView | undefined,
  pick: () => T,
): T {
  if (view === undefined || !('pickView' in balancer)) return pick();
  const outerView = balancer.pickView;
  balancer.pickView = view;
  try {
    return balancer.withInnerView ? balancer.withInnerView(pick) : pick();
  } finally {
    balancer.pickView = outerView;
  }
}

/**
 * Emulates a view for a custom balancer: changes the servers' availability before the pick, and restores it afterwards.
 */
function withAvailabilityOf<T>(balancer: Balancer<never>, { excluded, lastResort }: PickView, pick: () => T): T {
  const blocked = [...excluded].filter((node) => isAvailable(balancer, node));
  const apply = (isRestricted: boolean): void => {
    for (const node of blocked) setReasons(balancer, node, isRestricted ? EXCLUDED : 0);
    if (lastResort !== undefined) setReasons(balancer, lastResort, isRestricted ? 0 : EJECTED);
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
