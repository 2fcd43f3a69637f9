import { seededRandom, type Channel, type Clock, type NodeId, type Transport } from '../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import type { TestClusterOptions } from '../../../src/entries/state/testing.ts';
import {
  counter,
  openClient,
  openReplica,
  type AnyState,
  type Replica,
  type StateClient,
} from '../../../src/entries/state.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import type { CollectionKind } from '../../../src/replication/state/collections/collection.ts';
import { ids, MemberCluster } from '../../support/member-cluster.ts';

export { ids };

/** The options of a test cluster for each protocol. */
export const logs: Readonly<Record<string, TestClusterOptions>> = {
  Raft: {},
  Zab: { openNode: (parts) => ZabNode.open(parts) },
  'Multi-Paxos': { openNode: (parts) => MultiPaxosNode.open(parts) },
};

/** Adds a collection that cannot apply updates, like those of the store, so that the state's log holds calls. */
export function loggingCalls<State extends AnyState>(state: State): State {
  const { kind, create } = counter();
  const custom: CollectionKind = {
    kind,
    create: (changes) => Object.assign(create(changes), { redo: undefined }) as never,
  };
  return { ...state, collections: { ...(state.collections as object), custom } };
}

/** Member options for tests that advance the clock by minutes, where heartbeats dominate the run time. */
export const FEW_HEARTBEATS = { electionTimeoutMs: 5000, heartbeatIntervalMs: 2500 } as const;

/** The replicas and clients of a replicated state, on one virtual clock. */
export class StateCluster<State extends AnyState> extends MemberCluster {
  readonly replicas = new Map<NodeId, Replica<State>>();
  readonly #random = seededRandom(1);

  /** Starts three members, and waits for a leader. */
  static async start<State extends AnyState>(state: State, options: object = {}): Promise<StateCluster<State>> {
    const cluster = new StateCluster<State>();
    for (const id of ids) await cluster.open(id, state, options);
    await cluster.until(() => cluster.leader !== undefined);
    return cluster;
  }

  /** Starts three members, and returns a follower that gets the log 5 ms after the answers to its calls. */
  static async startWithLateFollower<State extends AnyState>(
    state: State,
  ): Promise<{ readonly cluster: StateCluster<State>; readonly late: Replica<State> }> {
    const cluster = await StateCluster.start(state);
    const id = ids.find((member) => member !== cluster.leader!.transport.id)!;
    await cluster.crash(id);
    const transport = withLateLog(cluster.network.transport(id), cluster.clock);
    const late = await cluster.open(id, state, {}, transport);
    await cluster.settled(late.ready());
    return { cluster, late };
  }

  /** Opens a member, reusing its journal if it ran before. */
  async open(id: NodeId, state: State, options: object = {}, transport?: Transport): Promise<Replica<State>> {
    const seed = id.charCodeAt(0);
    const allOptions = { ...this.memberParts(id, transport), random: this.#random, state, seed, ...options };
    const replica = await this.settled(openReplica<State>(allOptions));
    this.replicas.set(id, replica);
    return replica;
  }

  client(state: State, options: object = {}): StateClient<State> {
    const parts = this.clientParts(`client-${Math.floor(this.#random() * 1e9)}`);
    return openClient({ ...parts, state, random: this.#random, ...options });
  }

  get leader(): Replica<State> | undefined {
    return [...this.replicas.values()].find(({ node }) => node.status().role === 'leader');
  }

  /** Closes a member and its transport, keeping its journal. */
  async crash(id: NodeId): Promise<void> {
    const replica = this.replicas.get(id)!;
    this.replicas.delete(id);
    await this.settled(replica.close());
    await replica.transport.close();
  }
}

/**
 * Wraps a transport to delay log messages by 5 ms, but not calls. The log's channel is the one without a `/` in its
 * name.
 */
function withLateLog(transport: Transport, clock: Clock): Transport {
  const late = (channel: Channel): Channel => ({
    name: channel.name,
    supports: channel.supports,
    send: (to, message) => channel.send(to, message),
    listen: (listener) =>
      channel.listen({
        message: (from, message) => void clock.after(5, () => listener.message(from, message)),
        peer: (id, up) => listener.peer?.(id, up),
      }),
  });
  return {
    id: transport.id,
    channel(name, options) {
      const channel = transport.channel(name, options);
      return name.includes('/') ? channel : late(channel);
    },
    setAddress: (id, address) => transport.setAddress(id, address),
    status: () => transport.status(),
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}
