import { tracingChannel } from 'node:diagnostics_channel';
import { setTimeout } from 'node:timers/promises';
import { doubling, Histogram, systemClock } from 'quorate/core';
import { CLIENTS } from '../cluster/cases.js';
import { Cluster } from '../cluster/cluster.js';
import { TOKEN } from '../cluster/inspected.js';
import { keep, type Case, type Suite } from '../harness.js';

/*
 * What inspection and metrics cost the leader of `raft-cluster`, as a share of its processor time. Throughput varies too much from run to run to
 * show 1 %, so each part is measured alone, in processor time, and multiplied by how often it happens under load:
 *
 * - Counting, which is done whether or not anybody looks, in a loop of this process. Each write of the journal and each message of a follower
 *   is taken for a timed event, though only some messages are timed.
 * - A scrape and a look of the page, on the real leader while it has no load, less what it uses in the same time without them.
 */

const SCRAPE_EVERY_S = 15;
/** Of a page that stays open while all is well. */
const LOOK_EVERY_S = 5;

/** Between two requests, so that they do not find all in the caches of the processor. */
const PAUSE_MS = 50;

const ITERATIONS = 2_000_000;

const histogram = new Histogram(doubling(0.0001, 16));
const channel = tracingChannel('quorate:propose') as { readonly hasSubscribers?: boolean };

/** A proposal is served and proposed, each of which asks a tracing channel, and its time of some milliseconds is counted. */
function countProposal(i: number): void {
  keep(channel.hasSubscribers);
  keep(channel.hasSubscribers);
  histogram.add((i % 16) / 1000);
}

/** An event is timed, and the proposals that it commits read the clock once more. */
function countEvent(i: number): void {
  const begunAt = systemClock.now();
  histogram.add((systemClock.now() - begunAt + (i % 16)) / 1000);
  keep(systemClock.now());
}

function nsOf(count: (i: number) => void): number {
  const before = process.cpuUsage();
  for (let i = 0; i < ITERATIONS; i++) count(i);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / ITERATIONS;
}

/** The inspection of the leader. */
class Inspected {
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

  /** What it costs the leader to be asked for a path, in milliseconds of processor time. */
  async msOf(path: string, seconds: number): Promise<number> {
    const count = Math.ceil((seconds * 1000) / PAUSE_MS);
    const start = performance.now();
    const asked = await this.#usedUs(async () => {
      for (let i = 0; i < count; i++) await Promise.all([this.read(path), setTimeout(PAUSE_MS)]);
    });
    const tookMs = performance.now() - start;
    return (asked - (await this.#usedUs(() => setTimeout(tookMs)))) / 1000 / count;
  }

  /** Writes of the journal and messages of followers so far. */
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
  const leader = new Inspected(cluster, await cluster.inspect());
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
      shares.looking = (100 * (last.scrapeMs / SCRAPE_EVERY_S + last.lookMs / LOOK_EVERY_S)) / busyMs;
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
      measure: () => (last.proposalNs = nsOf(countProposal)),
      close: () => cluster.stop(),
    },
    { name: 'time an event', unit: 'ns/op', measure: () => (last.eventNs = nsOf(countEvent)) },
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
