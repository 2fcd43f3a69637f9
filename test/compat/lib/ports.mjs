// Loopback ports that stay free while a server starts or restarts, though other checks run at the same time.
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/** Below the ports of test/e2e/process/free-ports.ts, and below the ephemeral range. */
const FIRST = 10_100;
const COUNT = 450;

/** A free address for each id. */
export async function freeAddresses(...ids) {
  const addresses = {};
  for (const id of ids) addresses[id] = `127.0.0.1:${await reservePort()}`;
  return addresses;
}

/** Reserves a port by listening on `port + COUNT` until the process exits. */
async function reservePort() {
  const start = randomInt(COUNT);
  for (let step = 0; step < COUNT; step++) {
    const port = FIRST + ((start + step) % COUNT);
    const probe = (await listen(port + COUNT)) && (await listen(port));
    if (probe) return new Promise((resolve) => probe.close(() => resolve(port)));
  }
  throw new Error(`none of the ${COUNT} ports from ${FIRST} is free`);
}

function listen(port) {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', () => resolve(null));
    server.listen(port, '127.0.0.1', () => resolve(server.unref()));
  });
}
