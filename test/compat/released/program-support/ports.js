// Loopback ports for the programs; none of it is of quorate.
import { once } from 'node:events';
import { createServer } from 'node:http';

export { freeAddresses } from '../lib/ports.mjs';

export const LOOPBACK = { host: '127.0.0.1', port: 0 };

/** An HTTP server, with its `url` and a `stop` that also ends its connections. */
export async function serve(listener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const stop = () => new Promise((resolve) => (server.close(resolve), server.closeAllConnections()));
  return { url: `http://127.0.0.1:${server.address().port}`, stop };
}
