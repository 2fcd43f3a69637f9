/**
 * Why a server cannot be picked. Each layer adds its own reason, and passes all of them to the balancer inside. See
 * docs/decisions/0047-reasons-and-views.md.
 */
import type { Balancer } from './balancer.ts';

/** A bit set of the reasons below; 0 for a server that can be picked. */
export type Reasons = number;

/** The server is at its connection limit. It stays in the strategy's schedule, and counts as healthy. */
export const FULL = 1;
/** The pick in progress must skip the server; see `pick-view.ts`. It stays in the schedule, and counts as healthy. */
export const EXCLUDED = 2;
/** Outlier detection has ejected the server. It is used only as a last resort, or in panic mode. */
export const EJECTED = 4;
/** A health check has marked the server as down. It is used only in panic mode. */
export const DOWN = 8;
/** The server is out of service. It is never used, and counts as neither healthy nor unhealthy. */
export const DRAINED = 16;
/** Accompanies `DOWN` if the server belongs to a scale-up and is still booting. It does not lower a group's health. */
export const STARTING = 32;
/**
 * A custom layer, or the user or agent of an enclosing layer, has stopped the server. Its load moves to other groups,
 * but it causes no panic and is not used in one.
 */
export const MAINTENANCE = 64;
/**
 * The user has called `setAvailable(node, false)` on this very balancer, and only the user can undo that. Inner
 * balancers see it as `MAINTENANCE`.
 */
const STOPPED = 128;
/** The `AgentWeights` of this very balancer reports the server as down. Inner balancers see it as `DOWN`. */
export const AGENT_DOWN = 256;
/** The `AgentWeights` of this very balancer has stopped the server. Inner balancers see it as `MAINTENANCE`. */
export const AGENT_STOPPED = 512;
/** The ways in which an operator stops a server. */
export const OUT_OF_SERVICE = MAINTENANCE | STOPPED | AGENT_STOPPED;

/** A server's weight and reasons. */
export interface ServerState {
  readonly weight: number;
  readonly reasons: Reasons;
}

/** Whether a server is in service and healthy, although it may be full. */
export function isUp(reasons: Reasons): boolean {
  return reasons < EJECTED;
}

/**
 * A server's reasons after a call of `setAvailable`. Each caller replaces only its own: the user, who passes none,
 * `STOPPED`; an agent those above it; and an enclosing layer those below it.
 */
export function nextReasons(before: Reasons, available: boolean, reasons: Reasons = STOPPED): Reasons {
  const replaced = reasons < STOPPED ? STOPPED - 1 : reasons > STOPPED ? AGENT_DOWN | AGENT_STOPPED : STOPPED;
  return (before & ~replaced) | (available ? 0 : reasons);
}

/** Gives a balancer all reasons of an enclosing layer why a server cannot be picked. */
export function setReasons(balancer: Pick<Balancer, 'setAvailable'>, node: string, reasons: Reasons): void {
  const translated = (reasons & OUT_OF_SERVICE ? MAINTENANCE : 0) | (reasons & AGENT_DOWN ? DOWN : 0);
  balancer.setAvailable(node, reasons === 0, (reasons & (STOPPED - 1)) | translated);
}
