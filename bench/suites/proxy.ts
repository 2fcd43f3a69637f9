import { Child } from '../child.js';
import type { Case, Suite } from '../harness.js';
import { peer } from '../peers.js';
import type { Question } from '../proxy/fetching.js';
import { Load } from '../proxy/load.js';
import { nginxVersion, startNginx, startNode, type Listening } from '../proxy/process.js';
import { median } from '../statistics.js';

/*
 * Reverse proxies in front of one server with small answers: 64 connections, each with one request at a time. Each proxy is one process,
 * and what counts is the requests that it passes on in a second of processor time, so that what else the machine does matters little. The
 * memory is the most that a proxy has had; one of ours has a young generation of 1 MB. What bounds them: a proxy on `node:http` that copies
 * heads and checks nothing, and a server of `node:http` that answers by itself. Then `fetch` by undici, alone, with the least that a balancer must do, and balanced over one server,
 * in turns of 48 requests, each of which is compared with the turn of undici next to it. Of the times of a proxy the quarter that was disturbed least counts.
 * Linux only.
 */
const CONNECTIONS = 64;
const REQUESTS = 48;

/** Before a proxy is measured, so that its code is compiled on busy machines, too. */
const WARM_UP = 20_000;

const SMALL_HEAP = '--max-semi-space-size=1';

const NODE = ['quorate', 'http-proxy', '@fastify/http-proxy'];

function proxyCases(proxy: Listening, by: string | undefined, what = 'proxy'): Case[] {
  const name = by === undefined ? {} : { peer: by };
  const rates: number[] = [];
  let isWarm = false;
  const requests: Case = {
    name: `${what}, small answers, one core`,
    unit: 'ops/s',
    ...name,
    async measure(seconds) {
      const load = new Load(proxy.port, CONNECTIONS);
      await load.answered(isWarm ? CONNECTIONS : WARM_UP);
      isWarm = true;
      const before = proxy.cpuSeconds;
      const answers = await load.during(seconds);
      const used = proxy.cpuSeconds - before;
      load.stop();
      rates.push(answers / used);
      return answers / used;
    },
    total: () => 1 / leastDisturbed(rates.map((rate) => 1 / rate)),
  };
  const memory: Case = {
    name: `${what}, memory`,
    unit: 'bytes',
    ...name,
    measure: () => proxy.peakBytes,
    close: () => proxy.stop(),
  };
  return [requests, memory];
}

function fetchCases(url: string): Case[] {
  const child = new Child<Question, number>(new URL('../proxy/fetching.ts', import.meta.url));
  const times = { quorate: [] as number[], undici: [] as number[], floor: [] as number[] };
  // The speed of a shared machine changes within a second by more than these differ.
  const typical = (by: Question['by']): number =>
    median(times.undici) * median(times[by].map((time, turn) => time / times.undici[turn]!));
  const measure = (by: Question['by']) => async (seconds: number) => {
    const until = performance.now() + 1000 * seconds;
    do {
      // All in turns, whichever is asked for.
      const all = ['quorate', 'undici', 'floor'] as const;
      for (const one of times.undici.length % 2 === 0 ? all : all.toReversed())
        times[one].push(await child.ask({ by: one, url, requests: REQUESTS }));
    } while (performance.now() < until);
    return typical(by);
  };
  const name = 'fetch, one server';
  return [
    { name, unit: 'ns/op', measure: measure('quorate'), total: () => typical('quorate'), close: () => child.close() },
    { name, unit: 'ns/op', peer: peer('undici'), measure: measure('undici'), total: () => typical('undici') },
    {
      name,
      unit: 'ns/op',
      peer: `${peer('undici')}, only watched`,
      measure: measure('floor'),
      total: () => typical('floor'),
    },
  ];
}

/** Of several times the one below which a quarter is: other work on the machine only makes them longer. */
function leastDisturbed(times: readonly number[]): number {
  return [...times].sort((a, b) => a - b)[times.length >> 2]!;
}

const suite: Suite = async () => {
  const server = await startNode('server');
  const url = `http://127.0.0.1:${server.port}`;
  const cases: Case[] = [];
  for (const kind of NODE)
    cases.push(...proxyCases(await startNode(kind, url), kind === 'quorate' ? undefined : peer(kind)));
  cases.push(...proxyCases(await startNode('quorate', url, [SMALL_HEAP]), undefined, `proxy with ${SMALL_HEAP}`));
  cases.push(...proxyCases(await startNode('copying', url), `node:http@${process.versions.node}, nothing checked`));
  cases.push(...proxyCases(await startNode('node:http'), `node:http@${process.versions.node}, no proxy`));
  const nginx = nginxVersion();
  if (nginx !== undefined) cases.push(...proxyCases(await startNginx(url), `nginx@${nginx}`));
  const [first, ...others] = [...cases, ...fetchCases(url)];
  const close = async (): Promise<void> => {
    await first!.close?.();
    await server.stop();
  };
  return [{ ...first!, close }, ...others];
};

export default suite;
