import type { RequestListener, ServerResponse } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { isQuorateError } from 'quorate/core';
import { HealthChecks, type HealthChecksOptions } from 'quorate/health';
import { httpCheck, tcpCheck } from 'quorate/health/node';
import { expectExit } from '../../../transport/expect-exit.ts';
import { SmallServer } from './small-server.ts';

/** The timeout is long enough for slow machines. Only the test of a hanging server shortens it. */
const QUICK = { intervalMs: 10, timeoutMs: 15_000, firstCheckWithinMs: 10 };

/** Runs health checks in real time, and lets a test wait for their results. */
class HealthWatcher {
  readonly changes: string[] = [];
  readonly checks: HealthChecks;
  #wake: (() => void) | undefined;

  constructor(options: Partial<HealthChecksOptions> = {}) {
    const check = options.check ?? httpCheck({ path: '/health', bodyMatch: 'up' });
    this.checks = new HealthChecks({
      ...QUICK,
      ...options,
      check: async (node, { signal }) => {
        try {
          await check(node, { signal });
        } finally {
          setImmediate(() => this.#wake?.()); // after the result has been counted
        }
      },
    });
    this.checks.subscribe((_, healthy) => this.changes.push(healthy ? 'up' : 'down'));
    onTestFinished(() => this.checks.close());
  }

  /** Waits until a node has the given health. Bounded by the test runner's timeout. */
  async until(node: string, healthy: boolean): Promise<void> {
    while (this.checks.isHealthy(node) !== healthy) await this.result();
  }

  /** Waits for `count` check results. */
  async results(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.result();
  }

  async result(): Promise<void> {
    await new Promise<void>((resolve) => (this.#wake = resolve));
  }

  /** Returns the error of a node's last check. */
  error(node: string): unknown {
    return this.checks.status().find((status) => status.node === node)!.error;
  }
}

/** How a server responds to a health check. */
type Behaviour = (response: ServerResponse) => void;

const behaviours = {
  well: (response) => response.end('up'),
  failing: (response) => response.writeHead(500).end('up'),
  hanging: () => {},
  strange: (response) => response.end('starting'),
  endless: (response) => {
    const more = (): void => {
      while (!response.destroyed && response.write('x'.repeat(16_384)));
    };
    response.on('drain', more);
    more();
  },
} satisfies Record<string, Behaviour>;

/** Starts a server whose behaviour the test can switch through `state.mood`. */
async function startSwitchableServer(): Promise<{ server: SmallServer; state: { mood: Behaviour } }> {
  const state: { mood: Behaviour } = { mood: behaviours.well };
  const answer: RequestListener = (_, response) => state.mood(response);
  return { server: await SmallServer.http(answer), state };
}

it.each([
  ['answers 500', 'failing', 'health-check-failed', 'status 500'],
  ['hangs', 'hanging', 'timeout', 'no answer within 200 ms'],
  ['returns the wrong body', 'strange', 'health-check-failed', '"starting"'],
  ['sends an endless body', 'endless', 'health-check-failed', 'in its first 65536 bytes'],
] as const)(
  'health checks mark a server unhealthy while it %s, and healthy after it recovers',
  async (_, mood, code, message) => {
    const { server, state } = await startSwitchableServer();
    const watch = new HealthWatcher(mood === 'hanging' ? { timeoutMs: 200 } : {});
    watch.checks.add(server.node);
    await watch.results(3);
    expect(watch.changes).toEqual([]);
    state.mood = behaviours[mood];
    await watch.until(server.node, false);
    expect(isQuorateError(watch.error(server.node), code)).toBe(true);
    expect((watch.error(server.node) as Error).message).toContain(message);
    state.mood = behaviours.well;
    await watch.until(server.node, true);
    await watch.checks.close();
    await server.idle();
    expect(watch.changes).toEqual(['down', 'up']);
  },
);

it.each([
  ['HTTP', httpCheck({ bodyMatch: 'up' })],
  ['TCP', tcpCheck()],
])('the %s check detects a dead server, and its restart on the same port', async (_, check) => {
  const { server } = await startSwitchableServer();
  const watch = new HealthWatcher({ check });
  watch.checks.add(server.node);
  await watch.results(3);
  await server.die();
  await watch.until(server.node, false);
  expect(watch.error(server.node)).toMatchObject({ code: 'health-check-failed', cause: { code: 'ECONNREFUSED' } });
  await server.start();
  await watch.until(server.node, true);
  expect(watch.changes).toEqual(['down', 'up']);
});

it('a server that flaps below the threshold stays healthy', async () => {
  const { server, state } = await startSwitchableServer();
  let checks = 0;
  state.mood = (response) => (checks++ % 3 === 2 ? behaviours.well : behaviours.failing)(response);
  const watch = new HealthWatcher();
  watch.checks.add(server.node);
  await watch.results(20);
  expect(watch.changes).toEqual([]);
});

it('a hanging server passes the TCP check, since its kernel still accepts connections', async () => {
  const { server, state } = await startSwitchableServer();
  state.mood = behaviours.hanging;
  const watch = new HealthWatcher({ check: tcpCheck() });
  watch.checks.add(server.node);
  await watch.results(5);
  expect(watch.checks.isHealthy(server.node)).toBe(true);
});

it('health checks of many servers mark only the failing servers as unhealthy', async () => {
  const servers = await Promise.all(Array.from({ length: 20 }, () => startSwitchableServer()));
  const watch = new HealthWatcher({ maxConcurrent: 4 });
  for (const { server } of servers) watch.checks.add(server.node);
  for (const { state } of servers.slice(0, 10)) state.mood = behaviours.failing;
  for (const { server } of servers.slice(0, 10)) await watch.until(server.node, false);
  expect(servers.map(({ server }) => watch.checks.isHealthy(server.node))).toEqual(servers.map((_, i) => i >= 10));
  await watch.checks.close();
  for (const { server } of servers) await server.idle();
});

it('close() closes the connections of in-flight checks', async () => {
  const { server, state } = await startSwitchableServer();
  const asked = new Promise<void>((resolve) => (state.mood = () => resolve()));
  const watch = new HealthWatcher({ timeoutMs: 60_000 });
  watch.checks.add(server.node);
  await asked;
  await watch.checks.close();
  await server.idle();
  expect(watch.changes).toEqual([]);
});

it('neither scheduled checks nor checks aborted by close() keep the process alive', async () => {
  await expectExit(`
    import { createServer } from 'node:net';
    import { once } from 'node:events';
    import { HealthChecks } from './src/entries/health.ts';
    import { httpCheck, tcpCheck } from './src/entries/health/node.ts';

    const server = createServer((socket) => socket.on('error', () => {}));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const node = '127.0.0.1:' + server.address().port;
    const idle = new HealthChecks({ check: tcpCheck(), intervalMs: 60_000, firstCheckWithinMs: 60_000 });
    idle.add(node);
    const busy = new HealthChecks({ check: httpCheck(), timeoutMs: 60_000, firstCheckWithinMs: 0 });
    busy.add(node);
    const [socket] = await once(server, 'connection');
    await once(socket, 'data');
    server.unref();
    socket.unref();
    await busy.close();
  `);
});
