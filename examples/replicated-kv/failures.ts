import { setTimeout as sleep } from 'node:timers/promises';
import { isQuorateError, type NodeId } from 'quorate/core';
import type { KvClient } from './client.ts';
import type { Cluster } from './cluster.ts';
import { ExampleError } from '../helpers/errors.ts';
import type { Reporter } from './narrator.ts';
import type { Progress } from './progress.ts';

/** How long a server may take to catch up with the leader's current commit index. */
const CATCH_UP_MS = 30_000;
const CATCH_UP_PAUSE_MS = 10;

/** Kills the leader at scheduled points of the run, and restarts it. */
export class LeaderKiller {
  readonly #cluster: Cluster;
  readonly #client: KvClient;
  readonly #progress: Progress;
  readonly #reporter: Reporter;

  constructor(cluster: Cluster, client: KvClient, progress: Progress, reporter: Reporter) {
    this.#cluster = cluster;
    this.#client = client;
    this.#progress = progress;
    this.#reporter = reporter;
  }

  /**
   * Kills the leader whenever the count of acknowledged writes reaches one of `points`. Returns each failover time: the
   * milliseconds until a new leader acknowledged a write.
   */
  async run(points: readonly number[], inFlight: number): Promise<number[]> {
    const failoverMs: number[] = [];
    for (const [i, point] of points.entries()) {
      // If the writers were held at this point for the previous restart, let some writes through first.
      const resumed = this.#progress.acknowledged >= point ? this.#progress.acknowledged + inFlight : point;
      await this.#progress.reached(Math.min(resumed, this.#progress.total - 1));
      // Hold the writers at the next kill point until the killed process is back.
      this.#progress.limit(points[i + 1] ?? Infinity);
      failoverMs.push(await this.#killLeader());
      this.#progress.limit(Infinity);
    }
    return failoverMs;
  }

  /** Waits until a server has applied everything committed so far. */
  async caughtUp(id: NodeId): Promise<void> {
    const giveUpAt = performance.now() + CATCH_UP_MS;
    const { commitIndex } = await this.#client.status(await this.#client.findLeader());
    while (performance.now() < giveUpAt) {
      if ((await this.#appliedIndex(id)) >= commitIndex) return;
      await sleep(CATCH_UP_PAUSE_MS);
    }
    throw new ExampleError(`server ${id} did not catch up with the others within ${CATCH_UP_MS / 1000} s`);
  }

  /** A server's applied index; 0 while it is unreachable. */
  async #appliedIndex(id: NodeId): Promise<number> {
    try {
      return (await this.#client.status(id)).appliedIndex;
    } catch (error) {
      if (isQuorateError(error, 'closed')) throw error; // the demo is shutting down
      return 0;
    }
  }

  async #killLeader(): Promise<number> {
    const victim = await this.#client.findLeader();
    const { term } = this.#client;
    const first = this.#progress.next((ack) => ack.term > term);
    const killedAt = performance.now();
    const dead = this.#cluster.kill(victim);
    this.#reporter.say(`SIGKILL to ${victim}, the leader of term ${term}, after ${this.#progress.acknowledged} writes`);
    await dead;
    const survives = this.#cluster.ids.length > 2; // the remaining servers still form a majority
    if (!survives) await this.#restart(victim);
    const ack = await first;
    const failoverMs = ack.at - killedAt;
    this.#reporter.say(
      `${ack.node} leads in term ${ack.term}; first acknowledgement after ${failoverMs.toFixed(0)} ms`,
    );
    if (survives) await this.#restart(victim);
    await this.caughtUp(victim);
    this.#reporter.say(`${victim} has caught up`);
    return failoverMs;
  }

  async #restart(id: NodeId): Promise<void> {
    const start = performance.now();
    await this.#cluster.restart(id);
    this.#reporter.say(`${id} is back on its journal after ${(performance.now() - start).toFixed(0)} ms`);
  }
}
