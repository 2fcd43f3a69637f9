import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

/**
 * The maximum number of concurrent DNS lookups per host. Two are allowed so that one lost packet does not stall all
 * dials.
 */
const MAX_RUNNING = 2;

/**
 * Creates a replacement for `dns.lookup` that shares each result among all connection attempts waiting for that host.
 *
 * A DNS lookup cannot be cancelled. If DNS is slow and each attempt had its own lookup, the lookups of timed-out
 * attempts would pile up in the thread pool.
 */
export function sharedLookup(): LookupFunction {
  const hosts = new Map<string, { running: number; readonly waiters: Parameters<LookupFunction>[2][] }>();
  return (host, options, done) => {
    const state = hosts.get(host) ?? { running: 0, waiters: [] };
    hosts.set(host, state);
    state.waiters.push(done);
    if (state.running === MAX_RUNNING) return;
    state.running++;
    dns.lookup(host, options, (...result) => {
      if (--state.running === 0) hosts.delete(host);
      for (const waiter of state.waiters.splice(0)) waiter(...result);
    });
  };
}
