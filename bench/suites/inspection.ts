import { tracingChannel } from 'node:diagnostics_channel';
import { setTimeout } from 'node:timers/promises';
import { doubling, Histogram, systemClock } from 'quorate/core';
import { CLIENTS } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import { TOKEN } from '../cluster/inspected.ts';
import { keep, type Case, type Suite } from '../harness.ts';

/*
 * Measures the share of the leader's CPU time that inspection and metrics use in `raft-cluster`. Throughput is too
 * noisy to show 1 %, so the CPU time of each part is measured separately and multiplied by its frequency under load:
 *
 * - Metric updates, which happen even without scrapes, are timed in a loop in this process. Every journal write and
 *   follower message counts as a timed event, although only some messages are timed.
 * - Scrapes and page refreshes are measured on the real leader while idle, minus its idle CPU time.
 */

const SCRAPE_EVERY_S = 15;
/** The refresh interval of an open inspection page while the cluster is healthy. */
const REFRESH_EVERY_S = 5;

/** The delay between requests, so that the CPU caches are not unrealistically warm. */
const PAUSE_MS = 50;

const ITERATIONS = 2_000_000;

const histogram = new Histogram(doubling(0.0001, 16));
const channel = tracingChannel('quorate:propose') as { readonly hasSubscribers?: boolean };

/** The instrumentation per proposal: two tracing channel checks (serve and propose), and one histogram update. */
function countProposal(i: number): void {
  keep(channel.hasSubscribers);
  keep(channel.hasSubscribers);
  histogram.add((i % 16) / 1000);
}

/** The instrumentation per event: timing it, plus one clock read for the proposals that it commits. */
function countEvent(i: number): void {
  const begunAt = systemClock.now();
  histogram.add((systemClock.now() - begunAt + (i % 16)) / 1000);
  keep(systemClock.now());
}

function nsPerCall(count: (i: number) => void): number {
  const before = process.cpuUsage();
  for (let i = 0; i < ITERATIONS; i++) count(i);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / ITERATIONS;
}

/** A client for the leader's inspection endpoint. */
class InspectionClient {
  readonly #cluster: Cluster;
  readonly #url: () => string;

  constructor(cluster: Cluster, url: () => string) {
    this.#cluster = cluster;
    this.#url = url;
  }

  async read(path: string): Promise<string> {
    const response = await fetch(this.#url() + path, { headers: { authorization: `Bearer ${TOKEN}` } });
    if (!response.ok) throw new Error(`/${path} answered with ${response.status}`);
    return response.text();
  }

  /** Returns the leader's CPU milliseconds per request for `path`. */
  async msOf(path: string, seconds: number): Promise<number> {
    const count = Math.ceil((seconds * 1000) / PAUSE_MS);
    const start = performance.now();
    const busyUs = await this.#usedUs(async () => {
      for (let i = 0; i < count; i++) await Promise.all([this.read(path), setTimeout(PAUSE_MS)]);
    });
    const tookMs = performance.now() - start;
    return (busyUs - (await this.#usedUs(() => setTimeout(tookMs)))) / 1000 / count;
  }

  /** Returns the total number of journal writes and follower messages so far. */
  async events(): Promise<number> {
    const counters = /^quorate_raft_(?:wal_fsync_duration_seconds_count|peer_received_total\{from="[abc]"\}) (\d+)$/gm;
    const counts = Array.from((await this.read('metrics')).matchAll(counters), ([, count]) => Number(count));
    if (counts.length !== 3) throw new Error('the metrics lack the writes of the journal or the messages of followers');
    return counts.reduce((sum, count) => sum + count);
  }

  async #usedUs(run: () => Promise<void>): Promise<number> {
    const before = await this.#cluster.leaderCpuUs();
    await run();
    return (await this.#cluster.leaderCpuUs()) - before;
  }
}

const suite: Suite = async () => {
  const cluster = await Cluster.start();
  const leader = new InspectionClient(cluster, await cluster.inspect());
  const last = { proposalNs: 0, eventNs: 0, scrapeMs: 0, lookMs: 0 };
  const sharesOf = (clients: number): Case[] => {
    const shares = { counting: 0, looking: 0 };
    const measure = async (seconds: number): Promise<number> => {
      const before = await leader.events();
      const load = { clients, connections: Math.min(8, clients), valueBytes: 128, seconds };
      const { cost, opsPerSecond } = await cluster.measure(load);
      const eventsPerPut = ((await leader.events()) - before) / (opsPerSecond * seconds);
      const busyMs = (cost.leader * opsPerSecond) / 1e6;
      shares.counting = (100 * (last.proposalNs + eventsPerPut * last.eventNs)) / cost.leader;
      shares.looking = (100 * (last.scrapeMs / SCRAPE_EVERY_S + last.lookMs / REFRESH_EVERY_S)) / busyMs;
      return busyMs;
    };
    return [
      { name: `${clients} clients, the leader works each second`, unit: 'ms', measure },
      { name: `${clients} clients, % for counting`, unit: 'ratio', measure: () => shares.counting },
      { name: `${clients} clients, % for scrapes and a page`, unit: 'ratio', measure: () => shares.looking },
      { name: `${clients} clients, % for both`, unit: 'ratio', measure: () => shares.counting + shares.looking },
    ];
  };
  return [
    {
      name: 'count a proposal',
      unit: 'ns/op',
      measure: () => (last.proposalNs = nsPerCall(countProposal)),
      close: () => cluster.stop(),
    },
    { name: 'time an event', unit: 'ns/op', measure: () => (last.eventNs = nsPerCall(countEvent)) },
    {
      name: 'a scrape',
      unit: 'ms',
      measure: async (seconds) => (last.scrapeMs = await leader.msOf('metrics', seconds)),
    },
    {
      name: 'a look of the page',
      unit: 'ms',
      measure: async (seconds) => (last.lookMs = await leader.msOf('overview', seconds)),
    },
    ...CLIENTS.flatMap(sharesOf),
  ];
};

export default suite;
