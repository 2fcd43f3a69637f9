import { onTestFinished } from 'vitest';
import type { AnyState } from '../../../../src/entries/state.ts';
import { memorySegmentFiles } from '../../../../src/entries/stream/embedded.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { openAppClient, type AppClient } from '../../../../src/services/app/embedded/client.ts';
import {
  openAppReplica,
  type AppMember,
  type AppReplicaOptions,
} from '../../../../src/services/app/embedded/member.ts';
import type { EmbeddedParts } from '../../../../src/services/app/embedded/parts.ts';
import { MemberCluster } from '../../../support/member-cluster.ts';
import { drive } from '../../jobs/drive.ts';

/** An in-memory cluster of app members. Call its methods inside {@link inCluster}. */
class Cluster extends MemberCluster {
  readonly #running = new Map<string, Pick<AppMember, 'close' | 'store'>>();
  readonly #clients: Pick<AppClient, 'close'>[] = [];
  readonly #files = new Map<string, AppReplicaOptions['files']>();

  constructor(ids: readonly string[], latencyMs: number) {
    super(ids, 1.8e12);
    this.network = new MemoryNetwork({ clock: this.clock, latencyMs });
  }

  /** Starts or restarts a member. */
  async start<State extends AnyState>(
    id: string,
    options: Partial<AppReplicaOptions<State>> = {},
  ): Promise<AppMember<State>> {
    await this.stop(id);
    const files = this.#files.getOrInsertComputed(id, () => memorySegmentFiles());
    const parts = { ...this.memberParts(id, options.transport), files, seed: id.charCodeAt(0), onError: this.onError };
    const app = await openAppReplica<State>({ ...parts, ...options });
    this.#running.set(id, app);
    return app;
  }

  /** Starts all members, makes the first the leader, and returns it. */
  async startAll<State extends AnyState>(options: Partial<AppReplicaOptions<State>> = {}): Promise<AppMember<State>> {
    const [first] = await Promise.all(this.ids.map((id) => this.start(id, options)));
    await first!.member.ready();
    await first!.member.transferLeadership(this.ids[0]);
    return first!;
  }

  async stop(id: string): Promise<void> {
    await this.#running.get(id)?.close();
    await this.#running.get(id)?.store.transport.close();
  }

  client<State extends AnyState>(state?: State): AppClient<State> {
    const client = openAppClient<State>({ ...this.clientParts(), onError: this.onError, state });
    this.#clients.push(client);
    return client;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  async close(): Promise<void> {
    for (const app of [...this.#clients, ...this.#running.values()]) await app.close();
  }
}

/**
 * Wraps a test so that it runs against a cluster in virtual time.
 * @param ids - one letter per member
 */
export function inCluster(ids: string, test: (cluster: Cluster) => Promise<void>, latencyMs = 0): () => Promise<void> {
  return () => {
    const cluster = new Cluster(ids.split(''), latencyMs);
    onTestFinished(() => drive(cluster.clock, cluster.close(), 500));
    return drive(cluster.clock, test(cluster), 500);
  };
}

type Parts = Omit<EmbeddedParts, 'state'>;

const TEN_A_DAY = { limit: 10, windowMs: 86_400_000, whenAway: 'refuse' } as const;

/** Writes one item to each part of the library. */
export async function writeToAll(app: Parts, id: string): Promise<void> {
  await Promise.all([
    app.store.put(id, id),
    app.jobs.queue('mails').add(id),
    app.streams.stream('sales').append({ data: id }),
    app.transactions.create({ id, name: 'order', input: '', dueInMs: 0 }),
    app.rateLimiter('orders', TEN_A_DAY).consume('ann'),
  ]);
}

/** Counts the items that {@link writeToAll} has written to each part. */
export async function countAll(app: Parts): Promise<number[]> {
  const records = [];
  for await (const record of app.streams.stream('sales').read()) records.push(record);
  return [
    (await app.store.list('')).entries.length,
    (await app.jobs.queue('mails').counts()).waiting,
    records.length,
    (await app.transactions.list()).length,
    10 - (await app.rateLimiter('orders', TEN_A_DAY).look('ann')).remaining,
  ];
}
