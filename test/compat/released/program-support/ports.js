// Loopback ports for the programs. Does not use quorate.
import { once } from 'node:events';
import { createServer } from 'node:http';

export { freeAddresses } from '../lib/ports.mjs';

export const LOOPBACK = { host: '127.0.0.1', port: 0 };

/** Starts an HTTP server. Returns its `url`, and a `stop` that also closes open connections. */
export async function serve(listener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const stop = () => new Promise((resolve) => (server.close(resolve), server.closeAllConnections()));
  return { url: `http://127.0.0.1:${server.address().port}`, stop };
}
