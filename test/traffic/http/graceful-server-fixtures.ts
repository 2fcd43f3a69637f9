import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { vi } from 'vitest';
import { GracefulServer, type GracefulServerOptions } from '../../../src/entries/http/node.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { listen, send } from './serve-listener.ts';

export const GET = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';

export async function start(options: GracefulServerOptions = {}) {
  const [server, clock, onError] = [createServer({ keepAliveTimeout: 0 }), new VirtualClock(), vi.fn()];
  const web = new GracefulServer(server, { clock, onError, ...options });
  const url = `http://127.0.0.1:${await listen(server)}`;
  /** Sends a request, and resolves when the server has it. */
  const ask = async (client: Socket = send(url, '')) => {
    client.write(GET);
    const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
    return { client, response };
  };
  /** Returns an idle keep-alive connection that has completed one request. */
  const kept = async (): Promise<Socket> => {
    const { client, response } = await ask();
    await Promise.all([once(response.end(), 'close'), once(client, 'data')]);
    return client;
  };
  return { server, clock, onError, web, url, ask, kept };
}
