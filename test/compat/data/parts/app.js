// The directory of a killed app: one snapshot of all services, followed by log entries for each.
import { join } from 'node:path';
import { defineState } from 'quorate/state';
import { checkApp, makeApp, openWithSagas } from './support/app.js';
import { checkJobs, makeJobs } from './support/jobs.js';
import { checkRecipes, makeRecipes } from './support/recipes.js';
import { fill, SHOP } from './support/shop.js';
import { checkStreams, makeStreams } from './support/streams.js';
import { holds, keep, plain, same, temporary } from './support/tools.js';

const ROUNDS = [1, 2];
const bill = ({ context }, round) => context.addJob('bills', { round }, { id: `bill-${round}` });
const state = defineState(SHOP.collections, { ...SHOP.commands, bill }, SHOP.queries);

async function open(directory) {
  const options = { id: 'a', listen: { host: '127.0.0.1', port: 0 }, directory, state };
  const app = await openWithSagas('quorate://a=127.0.0.1:4122', options);
  await app.ready();
  return app;
}

async function writeRound(app, round) {
  await fill(app.state, round);
  await app.state.bill(round);
  return makeApp(app, `round-${round}`);
}

export async function make(folder) {
  const live = temporary();
  const app = await open(live);
  const jobs = await makeJobs(app.jobs);
  const recipes = await makeRecipes(app.store);
  const rounds = [await writeRound(app, 1)];
  const streams = await makeStreams(app.streams, () => app.member.node.snapshot());
  rounds.push(await writeRound(app, 2));
  keep(live, join(folder, 'a'));
  return { jobs, recipes, rounds, streams, state: plain(await app.state.all()) };
}

export async function check(folder, expected) {
  const app = await open(join(folder, 'a'));
  same(await app.state.all(), expected.state, 'the state');
  await checkJobs(app.jobs, expected.jobs);
  await checkRecipes(app.store, expected.recipes);
  await checkStreams(app.streams, expected.streams);
  for (const round of ROUNDS) {
    holds(await app.jobs.queue('bills').get(`bill-${round}`), { input: { round } }, 'the job of a command');
    await checkApp(app, expected.rounds[round - 1]);
  }
}
