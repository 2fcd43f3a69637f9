import { Child } from '../child.ts';
import { otherBuilds } from '../compare/builds.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import type { Question } from '../proxy/fetching.ts';
import { Load } from '../proxy/load.ts';
import { nginxVersion, startNginx, startNode, type ListeningProcess } from '../proxy/process.ts';
import { median } from '../statistics.ts';

/*
 * Compares single-process reverse proxies in front of one server with small responses, using 64 closed-loop
 * connections. The rate is requests per second of the proxy's CPU time, so other load on the machine matters little,
 * and the best quartile is reported. Memory is the peak RSS; one variant of ours has a 1 MB young generation. The
 * baselines are a `node:http` proxy that copies headers without validation, and a plain `node:http` server.
 *
 * Also compares undici's `fetch` alone, with the minimum that any balancer must add, and balanced over one server.
 * These alternate in batches of 48 requests, and each batch is compared with the adjacent undici batch. Linux only.
 */
const CONNECTIONS = 64;
const REQUESTS = 48;

/** JIT warm-up requests per proxy. A count, unlike a duration, also suffices on a busy machine. */
const WARM_UP = 20_000;

const SMALL_HEAP = '--max-semi-space-size=1';

const NODE_PROXIES = ['quorate', 'http-proxy', '@fastify/http-proxy'];

function proxyCases(proxy: ListeningProcess, by: string | undefined, what = 'proxy'): Case[] {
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
    total: () => 1 / lowerQuartile(rates.map((rate) => 1 / rate)),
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
  // Uses paired ratios: within a second, a shared machine's speed varies by more than the contenders differ.
  const typical = (by: Question['by']): number =>
    median(times.undici) * median(times[by].map((time, turn) => time / times.undici[turn]!));
  const measure = (by: Question['by']) => async (seconds: number) => {
    const until = performance.now() + 1000 * seconds;
    do {
      // Always run all contenders in turn, whichever case is being measured.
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

/** Returns the lower quartile, because other load on the machine can only increase a time. */
function lowerQuartile(times: readonly number[]): number {
  return [...times].sort((a, b) => a - b)[times.length >> 2]!;
}

const suite: Suite = async () => {
  const server = await startNode('server');
  const url = `http://127.0.0.1:${server.port}`;
  const cases: Case[] = [];
  for (const kind of NODE_PROXIES)
    cases.push(...proxyCases(await startNode(kind, url), kind === 'quorate' ? undefined : peer(kind)));
  for (const build of otherBuilds())
    cases.push(...proxyCases(await startNode('quorate', url, [...build.flags]), build.peer));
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
