import { Agent, request as httpsRequest } from 'node:https';
import { isOfBackground, onAbort } from '../../../base/waiting/index.js';
import type { ApiAnswer, ApiConnection, ApiRequest } from '../client.js';

/** How long an unused connection stays open. Shorter than servers wait: a write into one that they close has an unknown outcome. */
const IDLE_MS = 4000;

/** After this silence TCP asks whether the server is still there: a watch may hear nothing for minutes. */
const PROBE_MS = 30_000;

/** Sends requests by HTTP/1.1, so a request that is given up takes its connection with it. Follows no redirect. */
export function createHttpsSender(url: string): Pick<ApiConnection, 'send' | 'close'> {
  // The agent keeps connections apart by `ca`, so a new authority counts from the next request.
  const agent = new Agent({ keepAlive: true, timeout: IDLE_MS, rejectUnauthorized: true });
  const send = ({ method, path, body, token, ca, signal }: ApiRequest): Promise<ApiAnswer> =>
    new Promise((resolve, reject) => {
      const headers = {
        accept: 'application/json',
        authorization: `Bearer ${token}`,
        'user-agent': 'quorate',
        ...(body !== undefined && { 'content-type': 'application/json' }),
      };
      // The authority of a cluster may be an intermediate one, and come without its root.
      const trust = ca === undefined ? {} : { ca, allowPartialTrustChain: true };
      const request = httpsRequest(url + path, { agent, method, headers, ...trust }, (answer) =>
        resolve({ status: answer.statusCode!, retryAfter: answer.headers['retry-after'], body: answer }),
      );
      request.on('error', reject);
      request.once(
        'close',
        onAbort(signal, () => request.destroy()),
      );
      if (isOfBackground(signal)) request.once('socket', (socket) => socket.unref());
      request.setSocketKeepAlive(true, PROBE_MS);
      request.end(body);
    });
  return { send, close: () => agent.destroy() };
}
