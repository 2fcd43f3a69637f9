// The child process that runs one app under load.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { openApp } from 'quorate/app';
import { counter, defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';
import { closeAtEnd, setCounterReader, durablePostgres, scratchOfProcess } from '../compare/servers.js';
import { closedLoop, serve, type Load } from '../compare/subject.js';
import { freePort } from '../ports.js';
import { median } from '../statistics.js';

export type Setup = keyof typeof SETUPS;

const CALLERS = 64;

const state = defineState({ count: counter() }, { add: ({ count }) => count.add(1) });
const order = saga('order', (step) => step('charge', () => 1, { pivot: true }));

const newMember = async (name: string) => ({
  url: `quorate://a=127.0.0.1:${await freePort()}`,
  options: { id: 'a', directory: join(scratchOfProcess().directory, name) },
});

/** Restarts a member in plain Node.js, without a TypeScript loader. */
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
  const start = () =>
    promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], {
      env: { NODE_ENV: 'production' },
    });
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
  const app = closeAtEnd(await openApp(url, { ...options, state, sagas: [order] }));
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
  const app = closeAtEnd(await openApp(await durablePostgres(), { sagas: [order] }));
  return { 'run a saga': closedLoop(CALLERS, (number) => app.sagas.run(order, `order-${number}`)) };
}

const SETUPS = { 'one member': onOneMember, PostgreSQL: onPostgres };

serve((setup: Setup) => SETUPS[setup]());
