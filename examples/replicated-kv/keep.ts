import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from 'quorate/core';
import type { Authority } from './certificates.ts';
import type { Cluster } from './cluster.ts';
import type { ControlRequest } from './control.ts';
import { messageOf } from './errors.ts';
import { ExampleError } from '../helpers/errors.ts';
import type { Reporter } from './narrator.ts';
import { ClusterRegistration, type ClusterInfo } from './place.ts';

/** The restart attempts for a server that exited, and the initial delay: long enough to observe the outage. */
const RESTART_ATTEMPTS = 5;
const RESTART_DELAY_MS = 1000;

/** The dependencies of a {@link KeptCluster}. */
export interface KeptClusterParts {
  readonly cluster: Cluster;
  readonly directory: string;
  readonly authority: Authority | null;
  readonly narrator: Reporter;
}

/**
 * A cluster that keeps running after the demo (`--keep`). Other terminals can use it, and killed servers are restarted.
 */
export class KeptCluster {
  readonly #parts: KeptClusterParts;
  #registration: ClusterRegistration | null = null;
  #requestStop: () => void = () => {};
  #resolveCleanedUp: () => void = () => {};
  /** Resolves when a `stop` request arrives. */
  readonly #stopRequested = new Promise<void>((resolve) => (this.#requestStop = resolve));
  /** Resolves when the servers have exited and their files are removed. */
  readonly #cleanedUp = new Promise<void>((resolve) => (this.#resolveCleanedUp = resolve));

  private constructor(parts: KeptClusterParts) {
    this.#parts = parts;
  }

  /**
   * Registers the cluster. Clients can use it once {@link stay} is called.
   *
   * @throws UsageError if another cluster is registered
   */
  static async prepare(parts: KeptClusterParts): Promise<KeptCluster> {
    const kept = new KeptCluster(parts);
    kept.#registration = await ClusterRegistration.take(kept.#clusterInfo(false), (request) =>
      kept.#handleRequest(request),
    );
    return kept;
  }

  /** Rejects if `stop` is requested during the run. Never resolves. */
  async stoppedEarly(): Promise<never> {
    await this.#stopRequested;
    throw new ExampleError('it was stopped before its run was over');
  }

  /** Opens the cluster to clients. Resolves on a `stop` request, or when `interrupted` rejects. */
  async stay(interrupted: Promise<never>): Promise<void> {
    const { cluster, narrator } = this.#parts;
    cluster.lookAfter((id, error) => void this.#restart(id, error));
    this.#registration!.update(this.#clusterInfo(true));
    for (const line of usageHints(cluster)) narrator.say(line);
    await Promise.race([this.#stopRequested, interrupted.catch(() => {})]);
    narrator.say('ending the cluster');
  }

  /** Unregisters the cluster. Call it after the servers have exited and their files are removed. */
  async leave(): Promise<void> {
    this.#resolveCleanedUp();
    await this.#registration?.leave();
  }

  /** Restarts a server that exited unexpectedly. */
  async #restart(id: NodeId, error: Error): Promise<void> {
    const { cluster, narrator } = this.#parts;
    narrator.say(`${error.message}; the others go on, and it is started again`);
    for (let attempt = 1; attempt <= RESTART_ATTEMPTS; attempt++) {
      await sleep(RESTART_DELAY_MS * attempt, null, { ref: false });
      if (cluster.over) return;
      try {
        await cluster.restart(id);
        this.#registration!.update(this.#clusterInfo(true));
        return narrator.say(`${id} is back, as process ${cluster.pids[id]}`);
      } catch (reason) {
        if (cluster.over) return;
        narrator.say(`${id} does not start: ${messageOf(reason)}`);
      }
    }
    narrator.say(`${id} is given up; to get it back, end the cluster and start another one`);
  }

  async #handleRequest(request: ControlRequest): Promise<unknown> {
    switch (request.op) {
      case 'stop':
        this.#requestStop();
        return await this.#cleanedUp;
      case 'certificate':
        if (this.#parts.authority === null) throw new ExampleError('this cluster has no certificates');
        return await this.#parts.authority.issue(request.id);
    }
  }

  #clusterInfo(usable: boolean): ClusterInfo {
    const { cluster, directory, authority } = this.#parts;
    const { addresses, pids } = cluster;
    const servers = cluster.ids.map((id) => [id, { pid: pids[id]!, address: addresses[id]! }] as const);
    return {
      pid: process.pid,
      directory,
      secure: authority !== null,
      servers: usable ? Object.fromEntries(servers) : null,
    };
  }
}

function usageHints({ pids, addresses, ids }: Cluster): string[] {
  return [
    `the cluster stays: ${ids.map((id) => `${id} at ${addresses[id]} (process ${pids[id]})`).join(', ')}`,
    'in another terminal: npm run demo -- get KEY | put KEY VALUE | status | stop',
    'a server that is killed is started again; Ctrl-C here, or stop there, ends everything',
  ];
}
