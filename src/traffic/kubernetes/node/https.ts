import http from 'node:http';
import https from 'node:https';
import { HttpsClient } from '../../../io/client/https.js';
import type { ApiAnswer, ApiConnection, ApiRequest } from '../client.js';

/** Sends requests to an API server. Connections are kept apart by `ca`, so a new authority counts from the next request. */
export function createHttpsSender(url: string): Pick<ApiConnection, 'send' | 'close'> {
  const client = new HttpsClient(url.startsWith('http:') ? http : https);
  const send = async ({ method, path, body, token, ca, signal }: ApiRequest): Promise<ApiAnswer> => {
    const headers = {
      accept: 'application/json',
      ...(token !== '' && { authorization: `Bearer ${token}` }),
      'user-agent': 'quorate',
      ...(body !== undefined && { 'content-type': 'application/json' }),
    };
    // The authority of a cluster may be an intermediate one, and come without its root.
    const trust = ca === undefined ? {} : { ca, allowPartialTrustChain: true };
    const answer = await client.send(url + path, { method, headers, body, signal, ...trust });
    return { status: answer.statusCode!, retryAfter: answer.headers['retry-after'], body: answer };
  };
  return { send, close: () => client.close() };
}
