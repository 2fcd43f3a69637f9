import { InvalidOptionError } from '../../base/core/errors.js';
import type { Heartbeats, HeartbeatsEvents } from '../detector/heartbeats/heartbeats.js';

/**
 * Says which servers are healthy, and when that changes: health checks, heartbeats, or your program. A `HealthGate` follows
 * one.
 */
export interface HealthSource {
  /** Whether a server may get requests. Unknown ones may. */
  isHealthy(node: string): boolean;
  /**
   * Calls the listener for each change, in order, after `isHealthy` has changed. It may be called again without a change.
   *
   * @returns a function that ends this; it may be called twice
   */
  subscribe(listener: (node: string, healthy: boolean) => void): () => void;
  /**
   * Calls the listener when a server has just proved that it is healthy, also after an outage so short that it was never
   * unhealthy. Optional: a `HealthGate` then ends the ejection of a server that restarted quickly.
   *
   * @returns a function that ends this; it may be called twice
   */
  onRecovery?(listener: (node: string) => void): () => void;
}

/**
 * A server is healthy when all these sources say so: `allOf(checks, heartbeatHealth(heartbeats))`. One source that is wrong
 * takes servers out.
 *
 * Listeners may be called without a change.
 *
 * @throws InvalidOptionError for anything but sources, such as a list of them
 */
export function allOf(...sources: readonly HealthSource[]): HealthSource {
  for (const source of sources as readonly (Partial<HealthSource> | null | undefined)[])
    if (typeof source?.isHealthy !== 'function' || typeof source.subscribe !== 'function')
      throw new InvalidOptionError('source', source, 'a HealthSource; pass each as an argument of its own');
  const isHealthy = (node: string): boolean => sources.every((source) => source.isHealthy(node));
  return {
    isHealthy,
    subscribe(listener) {
      const unsubscribe = sources.map((source) => source.subscribe((node) => listener(node, isHealthy(node))));
      return () => {
        for (const stop of unsubscribe) stop();
      };
    },
    onRecovery(listener) {
      const hear = (node: string): void => {
        if (isHealthy(node)) listener(node);
      };
      const unsubscribe = sources.map((source) => source.onRecovery?.(hear));
      return () => {
        for (const stop of unsubscribe) stop?.();
      };
    },
  };
}

const TELLING = ['trusted', 'suspected', 'restarted', 'stopped'] as const satisfies (keyof HeartbeatsEvents)[];

/**
 * Health from heartbeats: a server is unhealthy while it is suspected, and after it said that it stops. Cheaper than checks
 * where many clients watch a server; but heartbeats show that a process lives, not that it answers (`progressTimeoutMs`
 * shows more).
 *
 * Name the servers of the balancer as the peers, and call `watch` for each: `watchAll` forgets those that are gone. Remove
 * a server from the balancer before you stop watching it.
 */
export function heartbeatHealth(heartbeats: Heartbeats): HealthSource {
  const isHealthy = (node: string): boolean => {
    const condition = heartbeats.peer(node)?.condition;
    return condition !== 'suspected' && condition !== 'stopped';
  };
  return {
    isHealthy,
    subscribe(listener) {
      const hear = ({ peer }: { readonly peer: string }): void => listener(peer, isHealthy(peer));
      for (const name of TELLING) heartbeats.on(name, hear);
      return () => {
        for (const name of TELLING) heartbeats.off(name, hear);
      };
    },
    onRecovery(listener) {
      const hear = ({ peer }: { readonly peer: string }): void => listener(peer);
      heartbeats.on('restarted', hear);
      return () => void heartbeats.off('restarted', hear);
    },
  };
}
