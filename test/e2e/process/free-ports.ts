import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/**
 * The ports are below the system's ephemeral range, and each test worker has its own range. So no other test can take a
 * port before its server starts, or while it restarts.
 */
const [LOWEST, RANGES, RANGE_SIZE] = [11_000, 8, 2700];

const first = LOWEST + (Number(process.env['VITEST_POOL_ID'] ?? 0) % RANGES) * RANGE_SIZE;
let next = randomInt(RANGE_SIZE);

/** Returns `count` distinct free ports on this machine. */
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
