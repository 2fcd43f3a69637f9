/**
 * Looks up a server's effective state in a stack of balancer layers. Each layer wraps another balancer, and may scale a
 * server's weight or block the server. `reasons` is a bit mask that says why the server is blocked.
 */
import { Members } from '../members.ts';
import { isUp, type ServerState } from '../reasons.ts';

/** A layer that can report a server's state in the balancer that it wraps. */
interface KnowsInnerState {
  innerStateOf(node: string): ServerState | undefined;
}

/**
 * Returns a server's weight and availability after all layers have been applied. Returns undefined for an unknown
 * server, or for a custom balancer. O(layers).
 */
export function effectiveState(balancer: object, node: string): ServerState | undefined {
  // `Members` is the base class of the built-in strategies, which are innermost.
  if (balancer instanceof Members) return balancer.memberOf(node) as ServerState | undefined;
  return (balancer as Partial<KnowsInnerState>).innerStateOf?.(node);
}

/** Whether a server is up and has a positive weight, even if it is currently full. True if its state is unknown. */
export function isUsable(balancer: object, node: string): boolean {
  const state = effectiveState(balancer, node);
  return state === undefined || (isUp(state.reasons) && state.weight > 0);
}
