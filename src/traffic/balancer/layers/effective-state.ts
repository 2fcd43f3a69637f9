import { Members } from '../members.js';
import { isUp, type ServerState } from '../reasons.js';

/** A layer, which knows the state that it has passed to the balancer inside. */
interface KnowsInnerState {
  innerStateOf(node: string): ServerState | undefined;
}

/**
 * A server's state as the innermost strategy has it, after all layers have added their reasons and scaled its weight.
 * Undefined for an unknown server, or for a custom balancer. O(layers).
 */
export function effectiveState(balancer: object, node: string): ServerState | undefined {
  if (balancer instanceof Members) return balancer.memberOf(node) as ServerState | undefined;
  return (balancer as Partial<KnowsInnerState>).innerStateOf?.(node);
}

/** Whether a server can get new requests, at least once it is no longer full. If that is unknown, it can. */
export function isUsable(balancer: object, node: string): boolean {
  const state = effectiveState(balancer, node);
  return state === undefined || (isUp(state.reasons) && state.weight > 0);
}
