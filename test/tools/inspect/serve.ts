import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.ts';

/** Serves `listener` until the test ends, and returns its URL. */
export async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** As {@link listen}, for a handler written for `fetch`. */
export function serve(handler: FetchHandler): Promise<string> {
  return listen(fetchListener(handler));
}
