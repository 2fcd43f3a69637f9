/**
 * Looks up a server's effective state in a stack of balancer layers. Each layer wraps another balancer, and may scale a
 * server's weight or block the server. `reasons` is a bit mask that says why the server is blocked.
 */
import { isUp, type ServerState } from '../reasons.ts';

/** The internal members through which built-in balancers report state. Custom balancers have none of them. */
interface ReportsState {
  /** A strategy's record of a server. */
  memberOf?(node: string): ServerState | undefined;
  /** A server after this balancer's own rules and those of its inner balancers. */
  innerStateOf?(node: string): ServerState | undefined;
}

/**
 * Returns a server's weight and availability after all layers have been applied. Returns undefined for an unknown
 * server, or for a custom balancer. O(layers).
 */
export function effectiveState(balancer: object, node: string): ServerState | undefined {
  return (balancer as ReportsState).innerStateOf?.(node) ?? (balancer as ReportsState).memberOf?.(node);
}

/** Whether a server is up and has a positive weight, even if it is currently full. True if its state is unknown. */
export function isUsable(balancer: object, node: string): boolean {
  const state = effectiveState(balancer, node);
  return state === undefined || (isUp(state.reasons) && state.weight > 0);
}
