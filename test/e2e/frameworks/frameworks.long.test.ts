import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { transformSync } from 'esbuild';
import { expect, it, type TestContext } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { freePorts } from '../process/free-ports.ts';
import { installFrameworks } from './install.ts';

installFrameworks();

const RECIPES = 'test/e2e/frameworks/recipes';

it.each(readdirSync(RECIPES))('the guide shows the recipe %s', (file) => {
  const recipe = readFileSync(`${RECIPES}/${file}`, 'utf8');
  expect(readFileSync('docs/guide/frameworks.md', 'utf8')).toContain(`\`\`\`ts\n${recipe}\`\`\``);
});

it('the recipes and their tests type-check', { timeout: 300_000 }, () => {
  const command = ['node_modules/typescript/bin/tsc', '-p', 'test/e2e/frameworks'];
  expect(execFileSync(process.execPath, command, { encoding: 'utf8' })).toBe('');
});

/** Starts a recipe as a child process and waits until it responds. */
async function start(recipe: string, { expect, onTestFinished }: TestContext, more: Record<string, string> = {}) {
  const [port] = await freePorts(1);
  const env = { ...process.env, ...more, PORT: String(port) };
  const child = spawn(process.execPath, ['--conditions=quorate-source', '--input-type=module'], {
    cwd: RECIPES,
    env,
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  // Node.js cannot run the decorators of NestJS.
  const tsconfigRaw = { compilerOptions: { experimentalDecorators: true } };
  child.stdin.end(transformSync(readFileSync(`${RECIPES}/${recipe}.ts`, 'utf8'), { loader: 'ts', tsconfigRaw }).code);
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code, signal], errors]) => ({
    end: String(signal ?? code),
    errors,
  }));
  const url = `http://127.0.0.1:${port}`;
  const statusOf = (path: string): Promise<number | 'refused'> =>
    fetch(url + path).then(
      async (response) => (await response.text(), response.status),
      () => 'refused',
    );
  await expect.poll(() => statusOf('/livez'), { timeout: 100_000, interval: 200 }).not.toBe('refused');
  return { child, ended, url, statusOf };
}

/** Starts a POST request. The caller writes the body. */
function startRequest(url: string, headers: Record<string, string> = {}, agent = new Agent({ keepAlive: true })) {
  const asked = request(url, { method: 'POST', agent, headers: { 'content-type': 'application/json', ...headers } });
  const response = once(asked, 'response').then(([given]) => given as IncomingMessage);
  return { asked, response };
}

async function call(url: string, body: string, headers?: Record<string, string>, agent?: Agent) {
  const { asked, response } = startRequest(url, headers, agent);
  asked.end(body);
  const answer = await response;
  return { status: answer.statusCode, headers: answer.headers, body: await text(answer) };
}

it.concurrent.for(['express', 'fastify', 'hono', 'nest'])(
  'the %s recipe serves rate limits, RPC, streams and probes, and drains on SIGTERM',
  { timeout: 300_000 },
  async (recipe, context) => {
    const { expect } = context;
    const { child, ended, url, statusOf } = await start(recipe, context);
    const hello = `${url}/rpc/greeter/hello`;
    const greeting = { status: 200, body: '"Hello Ada"' };

    const idle = new Agent({ keepAlive: true, maxSockets: 1 });
    const large = { 'content-type': 'application/msgpack' };
    expect(await call(`${url}/rpc/greeter/other`, 'a'.repeat(300_000), large, idle)).toMatchObject({ status: 404 });
    const first = await call(hello, '"Ada"', { 'x-api-key': 'ann' }, idle);
    expect(first).toMatchObject({ ...greeting, headers: { 'ratelimit-remaining': '99' } });
    let last = first;
    while (last.status === 200) last = await call(hello, '"Ada"', { 'x-api-key': 'ann' }, idle);
    expect(last).toMatchObject({ status: 429, headers: { 'retry-after': '1' } });

    expect([await statusOf('/livez'), await statusOf('/readyz'), await statusOf('/status')]).toEqual([200, 200, 404]);
    expect(await (await fetch(`${url}/metrics`)).text()).toContain('method="greeter/hello"');

    const ticks = startRequest(`${url}/rpc/greeter/ticks`);
    ticks.asked.end();
    const stream = (await ticks.response).on('error', () => {});
    expect(String(await once(stream, 'data'))).toContain('{"result":"tick"}');

    // This request's handler runs only after the port has closed, and still needs the RPC server.
    const slow = startRequest(hello, { expect: '100-continue' });
    await once(slow.asked, 'continue');
    child.kill('SIGTERM');
    await expect.poll(() => statusOf('/readyz')).toBe(503);
    expect(await call(hello, '"Ada"')).toMatchObject({ ...greeting, headers: { connection: 'close' } });
    await expect.poll(() => statusOf('/livez')).toBe('refused');
    slow.asked.end('"Ada"');
    expect(await text(await slow.response)).toBe(greeting.body);

    // After Nest's shutdown hooks, the process may exit normally before the signal that Nest re-raises arrives.
    const end = recipe === 'nest' ? expect.stringMatching(/^(SIGTERM|0)$/) : 'SIGTERM';
    expect(await ended).toEqual({ end, errors: '' });
  },
);

it.runIf(isInstalled('postgres'))(
  'replicas share one rate limit, and fail no request during shutdown',
  async (context) => {
    const postgres = await startPostgres();
    context.onTestFinished(() => postgres.stop());
    const env = { DATABASE_URL: postgresUrl(postgres.port) };
    const replicas = await Promise.all([start('replicas', context, env), start('replicas', context, env)]);
    // Polled with a new key each time: on a busy machine, a key's quota can partly refill during the attempt.
    const passedOf60 = async (): Promise<number> => {
      const init = { headers: { 'x-api-key': randomUUID() } };
      const answers = await Promise.all(
        replicas.flatMap(({ url }) => Array.from({ length: 30 }, () => fetch(url, init))),
      );
      return answers.filter(({ ok }) => ok).length;
    };
    await expect.poll(passedOf60).toBe(30);

    const [{ child, url, ended }] = replicas;
    const callUntilClosed = async (agent: Agent): Promise<void> => {
      while ((await call(url, '1', {}, agent)).headers.connection !== 'close');
    };
    const agents = Array.from({ length: 8 }, () => new Agent({ keepAlive: true, maxSockets: 1 }));
    await Promise.all(agents.map((agent) => call(url, '1', {}, agent)));
    const clients = Promise.all(agents.map(callUntilClosed));
    child.kill('SIGTERM');
    await clients;
    expect(await ended).toMatchObject({ end: 'SIGTERM' });
  },
);
