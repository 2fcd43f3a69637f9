/**
 * A reverse proxy in front of three server processes. The servers are repeatedly killed or stopped and then restarted,
 * while a client sends requests to the proxy. No request fails.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { reverseProxy } from 'quorate/http/node';
import { interrupted, runProgram } from '../helpers/program.ts';
import { Load } from './load.ts';
import { parseOptions, type Options } from './options.ts';
import { ServerProcess } from './servers.ts';

/** How long a server stays down, and the delay before the next one is stopped. */
const DOWN_MS = 300;
const UP_MS = 300;

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const servers = ['a', 'b', 'c'].map((name) => new ServerProcess(name));
  try {
    const work = run(options, servers);
    work.catch(() => {}); // after a signal, `work` fails when the servers are killed
    return await Promise.race([work, interrupted]);
  } finally {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  }
}

async function run(options: Options, servers: readonly ServerProcess[]): Promise<number> {
  await Promise.all(servers.map((server) => server.start()));

  const proxy = reverseProxy({
    servers: servers.map(({ url }) => url),
    checks: { path: '/', intervalMs: 100 },
    onError: () => {}, // servers are killed on purpose, and the client counts what fails
  });
  const front = createServer(proxy).listen(0, '127.0.0.1');
  await once(front, 'listening');

  const load = new Load(`http://127.0.0.1:${(front.address() as AddressInfo).port}/`, options.rate);
  const restarts = await restartInTurn(options, servers);
  await load.stop();
  front.close();
  await proxy.close();

  const { requests, failures, answers } = load;
  const summary = {
    event: 'summary',
    requests,
    failures: failures.length,
    restarts,
    answers: Object.fromEntries(answers),
  };
  const byServer = [...answers].sort().map(([name, count]) => `${count} by ${name}`);
  print(options, summary, `\n${requests} requests, ${failures.length} failed; ${byServer.join(', ')}.`);
  for (const failure of new Set(failures)) process.stderr.write(`${failure}\n`);
  return requests > 0 && failures.length === 0 ? 0 : 1;
}

/** Stops and restarts the servers in turn. Returns the number of restarts. */
async function restartInTurn(options: Options, servers: readonly ServerProcess[]): Promise<number> {
  const end = performance.now() + options.seconds * 1000;
  let restarts = 0;
  for (; performance.now() < end; restarts++) {
    const server = servers[restarts % servers.length]!;
    const signal = restarts % 2 === 0 ? 'SIGKILL' : 'SIGTERM';
    await server.stop(signal);
    print(options, { event: 'gone', server: server.name, signal }, `${server.name} is gone (${signal})`);
    await sleep(DOWN_MS);
    await server.start();
    print(options, { event: 'back', server: server.name }, `${server.name} is back`);
    await sleep(UP_MS);
  }
  return restarts;
}

function print({ json }: Options, event: object, text: string): void {
  process.stdout.write(json ? `${JSON.stringify(event)}\n` : `${text}\n`);
}

await runProgram(main);
