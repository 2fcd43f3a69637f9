import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/**
 * The ports lie below those that the system gives to outgoing connections and for port 0, and each test worker has a range of its own. So
 * no other test takes a port before its server has started, or while it restarts.
 */
const [LOWEST, RANGES, RANGE_SIZE] = [11_000, 8, 2700];

const first = LOWEST + (Number(process.env['VITEST_POOL_ID'] ?? 0) % RANGES) * RANGE_SIZE;
let next = randomInt(RANGE_SIZE);

/** Free ports of this machine, different ones. */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  for (let tries = 0; found.length < count; tries++) {
    if (tries === RANGE_SIZE) throw new Error(`fewer than ${count} of the ${RANGE_SIZE} ports from ${first} are free`);
    const port = first + (next++ % RANGE_SIZE);
    if (await isFree(port)) found.push(port);
  }
  return found;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
