import { QuorateError } from '../../../core/errors.ts';
import type { Balancer, Lease, PickView } from '../../balancer.ts';
import { pickNodeWithView } from '../../pick-view.ts';
import { FULL } from '../../reasons.ts';
import { effectiveState } from '../effective-state.ts';
import { walkLayers } from '../layer.ts';
import type { PriorityLevels } from '../priority-levels.ts';
import { serverFullError } from '../wait-keys.ts';

/** What happens to a session whose server is down. */
export type WhenUnavailable = 'another' | 'refuse';

/**
 * The server of a session is down, and `whenUnavailable` is `'refuse'`. Code
 * `session-unavailable`, outcome `failed`: nothing was sent.
 */
export class SessionUnavailableError extends QuorateError {
  static override get name(): string {
    return 'SessionUnavailableError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The server of the session. */
  readonly node: string;

  constructor(node: string) {
    super('session-unavailable', `the server of this session, ${node}, is down`);
    this.node = node;
  }
}

/**
 * Throws if the session's server is healthy but at its connection limit. The error tells the balancer's queue to hold
 * the request until that server is free. @throws OverloadedError
 */
export function throwIfFull(balancer: object, node: string, view: PickView | undefined): void {
  if (effectiveState(balancer, node)?.reasons === FULL && !view?.excluded.has(node))
    throw serverFullError('session', node);
}

/**
 * Picks a session's unhealthy server if panic mode allows it and no server is healthy. The session would gain nothing
 * by moving, and would move again with each request.
 */
export function pickInPanic(balancer: Balancer<never>, node: string, view: PickView | undefined): Lease | undefined {
  if (effectiveState(balancer, node)?.reasons !== 0 || view?.excluded.has(node)) return undefined;
  const layers = [...walkLayers(balancer)] as Partial<PriorityLevels<never>>[];
  if (!layers.some((layer) => layer.hasOnlyUnhealthy?.(node))) return undefined;
  return pickNodeWithView(balancer, node, { excluded: new Set(), ...view, lastResort: node });
}
