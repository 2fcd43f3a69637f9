// The directory of an app whose process was killed: all parts in one snapshot, and entries of each behind it.
import { join } from 'node:path';
import { openApp } from 'quorate/app';
import { defineState } from 'quorate/state';
import { saga } from 'quorate/transaction';
import { checkJobs, makeJobs } from './support/jobs.js';
import { checkLimits, makeLimits } from './support/limits.js';
import { checkRecipes, makeRecipes } from './support/recipes.js';
import { fill, SHOP } from './support/shop.js';
import { checkStreams, makeStreams } from './support/streams.js';
import { holds, keep, KEEP_MS, plain, same, temporary, until } from './support/tools.js';

const ROUNDS = [1, 2];
const bill = ({ context }, round) => context.addJob('bills', { round }, { id: `bill-${round}` });
const state = defineState(SHOP.collections, { ...SHOP.commands, bill }, SHOP.queries);
const order = saga(
  'order',
  async (step) => {
    await step.sleep('pause', 1);
    return [await step.event('paid'), await step.event('shipped')];
  },
  { timeoutMs: Infinity },
);

async function open(directory) {
  const options = { id: 'a', listen: { host: '127.0.0.1', port: 0 }, directory, state };
  const app = await openApp('quorate://a=127.0.0.1:4122', {
    ...options,
    sagas: [order],
    coordinator: { keepMs: KEEP_MS },
  });
  await app.ready();
  return app;
}

const limitsOf =
  (app, round) =>
  ({ name = 'all', ...rule }) =>
    app.rateLimiter(`${name}-${round}`, rule);
const bytesOf = (app) => app.streams.stream('bytes', { format: 'bytes', partitions: 1, maxBytes: 1e9 });

async function writeRound(app, round) {
  await fill(app.state, round);
  await app.state.bill(round);
  await app.store.put(`round/${round}`, 'written');
  await bytesOf(app).append({ data: Uint8Array.of(0, 255, round) });
  await app.sagas.start(order, `order-${round}`);
  await app.sagas.send(`order-${round}`, 'paid', round);
  await until('the saga waits', async () => (await app.sagas.operator.get(`order-${round}`)).dueInMs > 60_000);
  return makeLimits(limitsOf(app, round));
}

export async function make(folder) {
  const live = temporary();
  const app = await open(live);
  const jobs = await makeJobs(app.jobs);
  const recipes = await makeRecipes(app.store);
  const limits = [await writeRound(app, 1)];
  const streams = await makeStreams(app.streams, () => app.member.node.snapshot());
  limits.push(await writeRound(app, 2));
  keep(live, join(folder, 'a'));
  return { jobs, recipes, limits, streams, state: plain(await app.state.all()) };
}

export async function check(folder, expected) {
  const app = await open(join(folder, 'a'));
  same(await app.state.all(), expected.state, 'the state');
  await checkJobs(app.jobs, expected.jobs);
  await checkRecipes(app.store, expected.recipes);
  await checkStreams(app.streams, expected.streams);
  const bytes = [];
  for await (const { data } of bytesOf(app).read()) bytes.push(Uint8Array.from(data));
  same(bytes, ['0x00ff01', '0x00ff02'], 'the records of bytes');
  for (const round of ROUNDS) {
    holds(await app.jobs.queue('bills').get(`bill-${round}`), { input: { round } }, 'the job of a command');
    same((await app.store.get(`round/${round}`)).text, 'written', 'a key');
    await checkLimits(limitsOf(app, round), expected.limits[round - 1]);
    await app.sagas.send(`order-${round}`, 'shipped', 'today');
    same(await app.sagas.result(`order-${round}`), [round, 'today'], 'the events of a saga');
  }
}
