import type { RequestListener } from 'node:http';
import { balancedFetch, type BalancedFetch } from 'quorate/http';
import type { VirtualClock } from 'quorate/testing';
import { SmallServer } from '../health/node/small-server.ts';

/** Starts a real server. Returns a client for it, and a getter for the client's in-flight count. */
export async function serve(
  answer: RequestListener,
  clock?: VirtualClock,
): Promise<{ api: BalancedFetch; inFlight: () => number }> {
  const server = await SmallServer.http(answer);
  const api = balancedFetch({ servers: [server.node], maxAttempts: 1, ...(clock && { clock }) });
  return { api, inFlight: () => api.status()[0]!.inFlight };
}
