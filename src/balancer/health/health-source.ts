import { checkSync } from '../../core/callback-results.ts';
import type { Heartbeats, HeartbeatsEvents } from '../../detector/heartbeats/heartbeats.ts';

/**
 * Reports which servers are healthy, and when that changes. Pass it to a `HealthGate`. It can be `HealthChecks`,
 * `heartbeatHealth`, or a custom object.
 */
export interface HealthSource {
  /** Whether a server may get requests. */
  isHealthy(node: string): boolean;
  /**
   * Calls the listener after each change of `isHealthy`, in order. The listener may also be called when nothing
   * changed.
   *
   * @returns a function that unsubscribes; safe to call twice
   */
  subscribe(listener: (node: string, healthy: boolean) => void): () => void;
  /**
   * Optional. Calls the listener when a server has just proved healthy, even after an outage too short to mark it
   * unhealthy. A `HealthGate` uses it to end the ejection of a server that restarted quickly.
   *
   * @returns a function that unsubscribes; safe to call twice
   */
  onRecovery?(listener: (node: string) => void): () => void;
  /**
   * Whether the name is that of a peer that is down. A gate asks this about the aliases of a server. It cannot ask
   * `isHealthy`, since a custom source may answer `false` for every name that it does not know.
   *
   * @internal
   */
  isMemberDown?(name: string): boolean;
  /**
   * Tells the source how to find all names of a server from any one of them, until the returned function is called. A
   * source needs that if it takes an unknown name for an unhealthy server.
   *
   * @internal
   */
  addAliases?(find: (name: string) => readonly string[]): () => void;
  /** Checks a server until the returned function is called; see `HealthChecks.retain`. @internal */
  retain?(names: readonly string[]): () => void;
  /** Whether a server belongs to a scale-up, and has not proved healthy yet. @internal */
  isStarting?(node: string): boolean;
  /** Calls the listener when an unhealthy server no longer counts as starting. @internal */
  onStartEnded?(listener: (node: string) => void): () => void;
  /** Calls the listener after each health check that a server passes. @internal */
  onPassedCheck?(listener: (node: string) => void): () => void;
}

/**
 * Combines health sources: a server is healthy only if all of them say so. For example:
 * `allOf(checks, heartbeatHealth(heartbeats))`. One faulty source is enough to take servers out.
 *
 * Listeners may be called when nothing changed.
 *
 * @throws InvalidOptionError if an argument is not a source, for example an array of sources
 */
export function allOf(...sources: readonly HealthSource[]): HealthSource {
  const isHealthy = (node: string): boolean =>
    sources.every((source) => checkSync('isHealthy', source.isHealthy(node)));
  const subscribeAll = (subscribe: (source: HealthSource) => (() => void) | undefined): (() => void) => {
    const unsubscribe = sources.map(subscribe);
    return () => {
      for (const stop of unsubscribe) stop?.();
    };
  };
  const forwardIfHealthy = (event: 'onRecovery' | 'onPassedCheck') => (listener: (node: string) => void) => {
    const forward = (node: string): void => {
      if (isHealthy(node)) listener(node);
    };
    return subscribeAll((source) => source[event]?.(forward));
  };
  return {
    isHealthy,
    isMemberDown: (name) => sources.some((source) => source.isMemberDown?.(name)),
    addAliases: (find) => subscribeAll((source) => source.addAliases?.(find)),
    retain: (names) => subscribeAll((source) => source.retain?.(names)),
    isStarting: (node) => sources.some((source) => source.isStarting?.(node)),
    subscribe: (listener) => subscribeAll((source) => source.subscribe((node) => listener(node, isHealthy(node)))),
    onStartEnded: (listener) => subscribeAll((source) => source.onStartEnded?.(listener)),
    onRecovery: forwardIfHealthy('onRecovery'),
    onPassedCheck: forwardIfHealthy('onPassedCheck'),
  };
}

const HEALTH_EVENTS = ['trusted', 'suspected', 'restarted', 'stopped'] as const satisfies (keyof HeartbeatsEvents)[];

/**
 * Derives health from heartbeats: a server is unhealthy while it is suspected, or after it announced that it stops.
 * This is cheaper than checks when many clients watch a server. But heartbeats only show that a process is alive, not
 * that it answers; set `progressTimeoutMs` to detect a process whose work hangs.
 *
 * Use the peer ids as server names in the balancer. Call `watch` for each peer, because `watchAll` forgets peers that
 * are gone. Remove a server from the balancer before you stop watching it.
 */
export function heartbeatHealth(heartbeats: Heartbeats): HealthSource {
  const isHealthy = (node: string): boolean => {
    const condition = heartbeats.peer(node)?.condition;
    return condition !== 'suspected' && condition !== 'stopped';
  };
  return {
    isHealthy,
    isMemberDown: (name) => !isHealthy(name),
    subscribe(listener) {
      const forward = ({ peer }: { readonly peer: string }): void => listener(peer, isHealthy(peer));
      for (const name of HEALTH_EVENTS) heartbeats.on(name, forward);
      return () => {
        for (const name of HEALTH_EVENTS) heartbeats.off(name, forward);
      };
    },
    onRecovery(listener) {
      const forward = ({ peer }: { readonly peer: string }): void => listener(peer);
      heartbeats.on('restarted', forward);
      return () => void heartbeats.off('restarted', forward);
    },
  };
}
