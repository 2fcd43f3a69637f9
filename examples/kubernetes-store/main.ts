/**
 * Runs a real kube-apiserver on three quorate members instead of etcd. The leader is killed repeatedly while clients
 * write and watch. At the end, every acknowledged write must be stored, and every watch must have received all events
 * in order.
 */
import { createPrinter, type Print } from '../helpers/faults.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { ApiServer, versionOf } from './api-server.ts';
import { cacheEvents, currentRevision, listCache } from './cache.ts';
import { Members } from './members.ts';
import { parseOptions, type Options } from './options.ts';
import { report } from './report.ts';
import { Servers } from './servers.ts';
import { listMember, storeEvents } from './store.ts';
import { until } from './until.ts';
import { judge, type Change, type Observations } from './verdict.ts';
import { Watch } from './watch.ts';
import { Writers } from './writers.ts';

/** How many writes are acknowledged before each kill, and again before the member restarts. */
const WRITES_BETWEEN = 50;

async function main(): Promise<number> {
  const options = parseOptions(process.argv.slice(2));
  const version = versionOf(options.apiServer);
  await using servers = new Servers(options.log);
  return await Promise.race([run(servers, options, version), servers.failed, interrupted]);
}

async function run(servers: Servers, options: Options, version: string): Promise<number> {
  const print = createPrinter(options);
  const members = await Members.open(servers);
  const urls = [...members.urls.values()];
  print({ event: 'members', urls }, `Three members serve etcd's API at ${urls.join(', ')}.`);
  const api = await ApiServer.open(servers, urls, options);
  print({ event: 'ready', version, url: api.url }, `The API server of ${version} runs on them, at ${api.url}.`);

  const first = await until('a first list', () => currentRevision(api));
  const watches = new Map([
    ['the cache', new Watch(cacheEvents(api), first)],
    ['the store', new Watch(storeEvents(members), first)],
  ]);
  const writers = new Writers(api);
  writers.start();
  await killLeaders(members, writers, options.kills, print);
  await writers.stop();

  const finalState = await until('the objects of each member', () => readFinalState(api, members, writers));
  const watchesCaughtUp = (): boolean => [...watches.values()].every(({ revision }) => revision >= finalState.revision);
  await until('the last events', watchesCaughtUp).catch(() => {}); // events that never arrive count as missed
  const received = new Map([...watches].map(([where, watch]) => [where, watch.received]));
  const verdict = judge({ ...finalState, history: writers.history, watches: received });
  const findings = [...writers.findings, ...verdict.findings];
  report(print, options.kills, { ...verdict, findings }, watches);
  return findings.length === 0 ? 0 : 1;
}

async function killLeaders(members: Members, writers: Writers, kills: number, print: Print): Promise<void> {
  await writers.progress(WRITES_BETWEEN);
  for (let kill = 1; kill <= kills; kill++) {
    const killed = await members.leader();
    const killedAt = performance.now();
    await members.kill(killed);
    const leader = await members.leader();
    const electionMs = Math.round(performance.now() - killedAt);
    await writers.progress(WRITES_BETWEEN);
    await members.start(killed);
    await writers.progress(WRITES_BETWEEN);
    const { acknowledged } = writers;
    print(
      { event: 'kill', kill, killed, leader, electionMs, acknowledged },
      `Kill ${kill} of ${kills}: ${leader} took over from ${killed} in ${electionMs} ms; ${acknowledged} writes so far.`,
    );
  }
}

/** Creates one last object, then lists all objects as of that write from each member and from the cache. */
async function readFinalState(
  api: ApiServer,
  members: Members,
  writers: Writers,
): Promise<Pick<Observations, 'lists' | 'stored' | 'revision'>> {
  const revision = (await writers.live([1]))[0]?.revision;
  if (revision === undefined) throw new Error('the last write was not acknowledged');
  const lists = new Map<string, readonly Change[]>([['the cache', await listCache(api, revision)]]);
  let stored: readonly Change[] = [];
  for (const [id, url] of members.urls) lists.set(`member ${id}`, (stored = await listMember(url, revision)));
  return { lists, stored, revision };
}

await runProgram(main);
