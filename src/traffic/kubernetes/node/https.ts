import http from 'node:http';
import https from 'node:https';
import { HttpsClient } from '../../../engines/client/https.ts';
import type { ApiResponse, ApiConnection, ApiRequest } from '../client.ts';

/** Sends requests to an API server. Connections are pooled per `ca`, so a rotated CA applies from the next request. */
export function createHttpsSender(url: string): Pick<ApiConnection, 'send' | 'close'> {
  const client = new HttpsClient(url.startsWith('http:') ? http : https);
  const send = async ({ method, path, body, token, ca, signal }: ApiRequest): Promise<ApiResponse> => {
    const headers = {
      accept: 'application/json',
      ...(token !== '' && { authorization: `Bearer ${token}` }),
      'user-agent': 'quorate',
      ...(body !== undefined && { 'content-type': 'application/json' }),
    };
    // A cluster's CA may be an intermediate certificate that is supplied without its root.
    const trust = ca === undefined ? {} : { ca, allowPartialTrustChain: true };
    const answer = await client.send(url + path, { method, headers, body, signal, ...trust });
    return { status: answer.statusCode!, retryAfter: answer.headers['retry-after'], body: answer };
  };
  return { send, close: () => client.close() };
}
