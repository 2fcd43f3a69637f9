import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { run } from '../../tooling/installed-package.ts';
import { consumerProject } from './consumer.ts';

/** An upstream delay that outlasts the test. */
const HANG_MS = 3_600_000;

const project = consumerProject('workers');
let origin: string;

beforeAll(async () => {
  run(project, 'npm', ['run', 'build']);
  const binary = (createRequire(join(project, 'worker.js'))('workerd') as { default: string }).default;
  const workerd = spawn(binary, ['serve', 'config.capnp', '--control-fd=3'], {
    cwd: project,
    stdio: ['ignore', 'inherit', 'inherit', 'pipe'],
  });
  const [listening] = (await once(workerd.stdio[3]!, 'data')) as [Buffer];
  origin = `http://127.0.0.1:${(JSON.parse(String(listening)) as { port: number }).port}`;
  return () => void workerd.kill('SIGKILL');
}, 60_000);

const call = async (name: string, ms: number | 'status' = 0, signal: AbortSignal | null = null): Promise<string> =>
  (await fetch(`${origin}/${name}/${ms}`, { signal })).text();
const status = async (name: string): Promise<unknown> => JSON.parse(await call(name, 'status'));
const eventually = (check: () => Promise<void>): Promise<void> => vi.waitFor(check, { timeout: 5000 });
const untilStatus = (name: string, expected: object): Promise<void> =>
  eventually(async () => expect(await status(name)).toMatchObject(expected));

/** Starts a call of one second, and disconnects once the status shows it. */
async function abandon(name: string, started: object): Promise<void> {
  const client = new AbortController();
  const response = call(name, 1000, client.signal);
  await untilStatus(name, started);
  client.abort();
  await expect(response).rejects.toThrow();
}

it.each([
  ['limit', 'ok', 'timeout'],
  ['loading', 'load 1', 'timeout'],
  ['client', 'ok', 'no-answer'],
])('%s times out concurrent requests after a fast request', async (name, fast, code) => {
  expect(await call(name)).toBe(fast);
  expect(await Promise.all([call(name, HANG_MS), call(name, HANG_MS)])).toEqual([code, code]);
});

it.each(['retry', 'hedge', 'failover', 'fallback'])('%s replaces a hung attempt in each request', async (name) => {
  for (const ms of [0, HANG_MS, HANG_MS]) expect(await call(name, ms)).toBe('ok');
});

it.each(['scheduler', 'leaky', 'queued', 'streamed', 'limiter', 'app'])(
  '%s serves bursts of requests',
  async (name) => {
    for (let burst = 0; burst < 2; burst++)
      expect(await Promise.all([1, 2, 3, 4].map(() => call(name, 30)))).toEqual(['ok', 'ok', 'ok', 'ok']);
  },
);

it('the throttle counts the calls of all requests', async () => {
  expect([await call('throttle'), await call('throttle')]).toEqual(['ok', 'ok']);
  expect(await status('throttle')).toMatchObject({ calls: 2, accepted: 2 });
});

it('a queued request times out after an earlier queued request was served', async () => {
  for (const [ms, second] of [
    [50, 'ok'],
    [1000, 'timeout'],
  ] as const)
    expect((await Promise.all([call('impatient', ms), call('impatient', ms)])).sort()).toEqual(['ok', second]);
});

it.each<[string, (count: number) => object]>([
  ['bulkhead', (inFlight) => ({ inFlight })],
  ['limiter', (inFlight) => ({ inFlight })],
  ['scheduler', (underWay) => ({ underWay })],
  ['queued', (inFlight) => [{ inFlight }]],
])('%s frees the slot of a client that disconnects', async (name, open) => {
  await abandon(name, open(1));
  await untilStatus(name, open(0));
});

it('the queue continues after a waiting client disconnects', async () => {
  const first = call('scheduler', 1000);
  await untilStatus('scheduler', { underWay: 1 });
  await abandon('scheduler', { queued: 1 });
  expect(await Promise.all([first, call('scheduler')])).toEqual(['ok', 'ok']);
});

it.each([
  ['breaker', HANG_MS, 'circuit-open'],
  ['rate', 0, 'rate-limited'],
])('%s refuses requests, and later accepts them', async (name, ms, code) => {
  await call(name, ms);
  expect(await call(name)).toBe(code);
  await eventually(async () => expect(await call(name)).toBe('ok'));
});

it.each(['expiring', 'refreshing'])('the %s cache replaces a value after its TTL', async (name) => {
  for (const value of ['load 1', 'load 2', 'load 3'])
    await eventually(async () => expect(await call(name, 100)).toBe(value));
});

it('requests share a load whose first client has disconnected', async () => {
  await abandon('shared', { loading: 1 });
  expect(await Promise.all([call('shared', 1000), call('shared', 1000)])).toEqual(['load 1', 'load 1']);
});

it('health checks find a server that is down', async () => {
  await eventually(async () => {
    await call('checked');
    expect(await status('checked')).toMatchObject([{ state: 'up' }, { state: 'down' }]);
  });
});
