import { onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Journal, NodeId, Transport } from '../../../src/entries/core.ts';
import { RegisterNode, type RegisterNodeOptions } from '../../../src/entries/paxos.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';

/** The change functions used by the tests. */
export const changes = {
  add: (sum: number | null, by: number): number => (sum ?? 0) + by,
  /** Mutates the current value, which is allowed. */
  push(list: string[] | null, item: string): string[] {
    if (list === null) return [item];
    list.push(item);
    return list;
  },
  set: (_: unknown, value: unknown): unknown => value,
  refuse: (): never => {
    throw new Error('no');
  },
};

type Node = RegisterNode<typeof changes>;

/** The node options that a test may set. */
export type MemberOptions = Partial<Omit<RegisterNodeOptions<typeof changes>, 'transport' | 'clock'>>;

const IDS: readonly NodeId[] = ['a', 'b', 'c'];

/** Three nodes in one process and on one virtual clock; their journals survive restarts. */
class NodeCluster {
  readonly clock = new VirtualClock();
  readonly timers = new CountingClock(this.clock);
  readonly network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec() });
  /** Per-node overrides: the maximum message size (`takes`) and node options. */
  readonly small = new Map<NodeId, { readonly takes: number; readonly options: MemberOptions }>();
  readonly #running = new Map<NodeId, { readonly node: Node; readonly transport: Transport }>();
  readonly #stores = new Map<NodeId, MemoryStore>();
  readonly #options: MemberOptions;

  constructor(options: MemberOptions) {
    this.#options = options;
  }

  /** Opens a journal on the node's store. */
  journal(id: NodeId): MemoryJournal {
    const store = this.#stores.get(id) ?? new MemoryStore();
    this.#stores.set(id, store);
    return new MemoryJournal({ store });
  }

  /** Starts or restarts a node. */
  async start(id: NodeId, journal: Journal = this.journal(id)): Promise<Node> {
    const small = this.small.get(id);
    const transport = this.network.transport(id, small === undefined ? {} : { maxMessageBytes: small.takes });
    const members = Object.fromEntries(IDS.map((member) => [member, null]));
    const options = {
      changes,
      members,
      seed: 1,
      ...this.#options,
      ...small?.options,
      journal,
      transport,
      clock: this.timers,
    };
    const node = await RegisterNode.open<typeof changes>(options);
    this.#running.set(id, { node, transport });
    return node;
  }

  async startAll(): Promise<[Node, Node, Node]> {
    const nodes = await Promise.all(IDS.map((id) => this.start(id)));
    await this.until('all take part', () => nodes.every((node) => node.status().admitted));
    return nodes as [Node, Node, Node];
  }

  /** Stops a node. Only its store remains, unless `wipe` is set. */
  async stop(id: NodeId, { wipe = false } = {}): Promise<void> {
    const { node, transport } = this.#running.get(id)!;
    this.#running.delete(id);
    await node.close();
    await transport.close();
    if (wipe) this.#stores.delete(id);
  }

  async stopAll(): Promise<void> {
    for (const id of [...this.#running.keys()]) await this.stop(id);
  }

  /** Advances the clock until the condition holds, for at most a minute. */
  async until(what: string, holds: () => boolean): Promise<void> {
    for (let waited = 0; !holds(); waited++) {
      if (waited > 60_000) throw new Error(`${what}: not within a minute`);
      await this.clock.run(1);
    }
  }

  /** Advances the clock until the promise settles. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    let done = false;
    const watch = promise.finally(() => (done = true));
    watch.catch(() => {});
    await this.until('an answer', () => done);
    return promise;
  }

  /** Advances the clock until the promise settles, and returns its rejection reason. */
  async failure(promise: Promise<unknown>): Promise<unknown> {
    const settled = promise.then(
      (value) => `no error but ${String(value)}`,
      (error: unknown) => error,
    );
    return this.settled(settled);
  }
}

/** Creates a cluster that is closed when the test ends. A leaked timer fails the test. */
export function newCluster(options: MemberOptions = {}): NodeCluster {
  const cluster = new NodeCluster(options);
  onTestFinished(async () => {
    await cluster.stopAll();
    if (cluster.timers.armed > 0) throw new Error(`${cluster.timers.armed} timers are left armed`);
  });
  return cluster;
}
