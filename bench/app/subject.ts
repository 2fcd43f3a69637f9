// The child process that runs one app under load.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { openApp } from 'quorate/app';
import { counter, defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';
import { closeAtEnd, setCounterReader, durablePostgres, scratchOfProcess } from '../compare/servers.ts';
import { closedLoop, serve, type Load } from '../compare/subject.ts';
import { freePort } from '../ports.ts';
import { median } from '../statistics.ts';

export type Setup = keyof typeof SETUPS;

const CALLERS = 64;

const state = defineState({ count: counter() }, { add: ({ count }) => count.add(1) });
const order = saga('order', (step) => step('charge', () => 1, { pivot: true }));

const newMember = async (name: string) => ({
  url: `quorate://a=127.0.0.1:${await freePort()}`,
  options: { id: 'a', directory: join(scratchOfProcess().directory, name) },
});

/** Restarts a member in a process that loads nothing but the package. */
async function restartLoad(): Promise<Load> {
  const { url, options } = await newMember('restarted');
  const program = `
    import { openApp } from ${JSON.stringify(import.meta.resolve('quorate/app'))};
    const app = await openApp('${url}', ${JSON.stringify(options)});
    await app.ready();
    await app.store.put('key', 'value');
    await app.jobs.queue('mails').add(1);
    process.stdout.write(String(performance.now()));
    await app.close();`;
  const start = () => promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], {});
  return {
    async run(count) {
      const times: number[] = [];
      while (times.length < count) times.push(Number((await start()).stdout));
      return { p50Ms: median(times) };
    },
  };
}

async function onOneMember(): Promise<Record<string, Load>> {
  const { url, options } = await newMember('loaded');
  const app = closeAtEnd(await openApp(url, { ...options, state }));
  app.sagas.work([order]);
  await app.ready();
  setCounterReader(async () => ({ 'log entries': app.member!.node.status().lastIndex }));
  const [queue, stream] = [app.jobs.queue('mails'), app.streams.stream('sales')];
  return {
    'put a key': closedLoop(CALLERS, (number) => app.store.put(`key-${number % 1000}`, 'value')),
    'add a job': { ...closedLoop(CALLERS, (number) => queue.add(number)), after: () => queue.clear() },
    'append a record': closedLoop(CALLERS, (data) => stream.append({ data })),
    'run a command': closedLoop(CALLERS, () => app.state.add()),
    'run a saga': closedLoop(CALLERS, (number) => app.sagas.run(order, `order-${number}`)),
    'start and first write': await restartLoad(),
  };
}

async function onPostgres(): Promise<Record<string, Load>> {
  const app = closeAtEnd(await openApp(await durablePostgres()));
  app.sagas.work([order]);
  return { 'run a saga': closedLoop(CALLERS, (number) => app.sagas.run(order, `order-${number}`)) };
}

/** An app that runs no sagas awaits one at a time. The worker is in this process, but is reached by sockets. */
async function fromWeb(url: string): Promise<Record<string, Load>> {
  const web = closeAtEnd(await openApp(url));
  await web.ready();
  await closedLoop(200, (number) => web.sagas.run(order, `warm-up-${number}`)).run(600);
  let next = 0;
  const run: Load['run'] = async (count) => {
    const times: number[] = [];
    while (times.length < count) {
      await setTimeout(Math.random() * 1000); // a request arrives at any time between two polls
      const start = performance.now();
      await web.sagas.run(order, `order-${next++}`);
      times.push(performance.now() - start);
    }
    return { p50Ms: median(times) };
  };
  return { 'one-step saga from a web process': { run } };
}

async function webAndMembers(): Promise<Record<string, Load>> {
  const url = `quorate://a=127.0.0.1:${await freePort()},b=127.0.0.1:${await freePort()},c=127.0.0.1:${await freePort()}`;
  const open = (id: string) => openApp(url, { id, directory: join(scratchOfProcess().directory, id) });
  for (const member of await Promise.all(['a', 'b', 'c'].map(open))) closeAtEnd(member).sagas.work([order]);
  return fromWeb(url);
}

async function webAndPostgres(): Promise<Record<string, Load>> {
  const url = await durablePostgres();
  closeAtEnd(await openApp(url)).sagas.work([order]);
  return fromWeb(url);
}

const SETUPS = {
  'one member': onOneMember,
  PostgreSQL: onPostgres,
  'web and members': webAndMembers,
  'web and PostgreSQL': webAndPostgres,
};

serve((setup: Setup) => SETUPS[setup]());
