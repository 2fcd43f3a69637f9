import dns from 'node:dns';
import type { LookupFunction } from 'node:net';

/** The limit on running lookups of one host. The second lookup covers a lost DNS packet. */
const MAX_RUNNING = 2;

/**
 * Returns a `lookup` for one transport, which gives each result to all dials that wait for that host. A lookup cannot
 * be cancelled, so with slow DNS the lookups of abandoned dials would otherwise queue up in the thread pool forever.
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
