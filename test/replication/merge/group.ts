import { seededRandom, type Channel, type NodeId, type Transport } from '../../../src/entries/core.ts';
import { counter, map, register, set } from '../../../src/entries/merge.ts';
import { openMergeReplica, type MergeReplica, type MergeReplicaOptions } from '../../../src/entries/merge/replica.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import type { MergeMessage } from '../../../src/replication/merge/replica/messages.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { sorted } from './naive.ts';

const shape = { tags: set<string | number>(), title: register<string>(), counts: map(counter()) };
type Options = Partial<MergeReplicaOptions<typeof shape>>;
export type Replica = MergeReplica<typeof shape>;

/** Wraps a transport so that `route` can drop, delay or duplicate each outgoing message. */
function routed(transport: Transport, maxBytes: number, route: Route): Transport {
  return {
    id: transport.id,
    channel(name, options) {
      const channel = transport.channel(name, options);
      const routedChannel: Channel = {
        name,
        supports: { ...channel.supports, maxBytes: Math.min(maxBytes, channel.supports.maxBytes) },
        send: (to, message) => {
          route(to, message as MergeMessage, (passed) => void channel.send(to, passed));
          return true;
        },
        listen: (listener) => channel.listen(listener),
      };
      return routedChannel;
    },
    setAddress: (id, address) => transport.setAddress(id, address),
    status: () => transport.status(),
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}

type Route = (to: NodeId, message: MergeMessage, send: (message: unknown) => void) => void;

/** Replicas on a virtual clock. */
export class Group extends VirtualTime {
  readonly random: () => number;
  readonly network = new MemoryNetwork({ clock: this.clock, latencyMs: 1 });
  readonly replicas = new Map<NodeId, Replica>();
  readonly #transports = new Map<NodeId, Transport>();
  lossRate = 0;
  maxMessageBytes = Infinity;
  /** Returns the delay in milliseconds for each copy of a message. An empty list drops the message. */
  delays: (from: NodeId, to: NodeId, message: MergeMessage) => readonly number[] = () => [0];

  constructor(seed = 1) {
    super();
    this.random = seededRandom(seed);
  }

  static async start(ids: readonly NodeId[] = ['a', 'b', 'c'], options: Options = {}, seed = 1): Promise<Group> {
    const group = new Group(seed);
    for (const id of ids) await group.open(id, ids, options);
    return group;
  }

  async open(id: NodeId, ids: readonly NodeId[], options: Options = {}): Promise<Replica> {
    const inner = this.network.transport(id);
    const transport = routed(inner, this.maxMessageBytes, (to, message, send) => {
      if (this.random() < this.lossRate) return;
      for (const delayMs of this.delays(id, to, message)) {
        if (delayMs === 0) send(message);
        else this.clock.after(delayMs, () => this.#transports.get(id)?.channel('merge').send(to, message));
      }
    });
    const members = Object.fromEntries(ids.map((member) => [member, null]));
    const { clock, random } = this;
    const replica = await openMergeReplica({ transport, members, shape, clock, random, ...options });
    this.replicas.set(id, replica);
    this.#transports.set(id, inner);
    return replica;
  }

  async close(id: NodeId): Promise<void> {
    await this.replicas.get(id)!.close();
    await this.#transports.get(id)!.close();
    this.replicas.delete(id);
    this.#transports.delete(id);
  }

  get all(): Replica[] {
    return Array.from(this.replicas.values());
  }

  /** Waits until all replicas have the same values. */
  async converge(): Promise<void> {
    await this.until(() => new Set(this.all.map(textOf)).size === 1);
  }
}

/** Serializes a replica's values for comparison. */
export function textOf({ data }: Replica): string {
  const counts = sorted(data.counts.keys()).map((key) => [key, data.counts.get(key).value]);
  return JSON.stringify([sorted(Array.from(data.tags, String)), data.title.get(), counts]);
}
