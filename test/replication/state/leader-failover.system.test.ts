import { describe, expect, it } from 'vitest';
import { seededRandom, type NodeId } from '../../../src/entries/core.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { counter, defineState, openClient, openReplicaOn, type Replica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import type { NodeParts, ReplicaNode } from '../../../src/replication/state/replica.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ids, loggingCalls } from './cluster.ts';
import { SilentNetwork } from './silent-network.ts';

const state = defineState({ n: counter() }, { add: ({ n }) => n.add() }, { get: ({ n }) => n.value });
const members = { a: null, b: null, c: null };

const protocols: Record<string, (parts: NodeParts, seed: number) => Promise<ReplicaNode>> = {
  Raft: (parts, seed) => RaftNode.open({ ...parts, members, seed }),
  Zab: (parts, seed) => ZabNode.open({ ...parts, members, seed }),
  'Multi-Paxos': (parts, seed) => MultiPaxosNode.open({ ...parts, members, seed }),
};

/** The virtual time that clients get to react to an election: a tenth of the election timeout. */
const SOON_MS = 100;

class Cluster extends VirtualTime {
  readonly network = new SilentNetwork({ clock: this.clock, latencyMs: 1 });
  readonly replicas = new Map<NodeId, Replica<typeof state, ReplicaNode>>();
  readonly #journals = new Map(ids.map((id) => [id, new MemoryJournal()]));
  readonly #common = { state, clock: this.clock, random: seededRandom(1), onError: (): void => {} };
  protocol = 'Raft';
  more: object = {};
  #count = 0;

  static async start(settings: Partial<Pick<Cluster, 'protocol' | 'more'>>): Promise<Cluster> {
    const cluster = Object.assign(new Cluster(), settings);
    for (const id of ids) await cluster.open(id);
    await cluster.settled(cluster.replicas.get('a')!.state.get());
    return cluster;
  }

  async open(id: NodeId): Promise<void> {
    const transport = this.network.transport(id);
    const options = { ...this.#common, ...this.more, transport, journal: this.#journals.get(id)! };
    const opening = openReplicaOn(options, (parts) => protocols[this.protocol]!(parts, ++this.#count));
    this.replicas.set(id, await this.settled(opening));
  }

  async kill(id: NodeId): Promise<void> {
    const replica = this.replicas.get(id)!;
    await replica.transport.close();
    await this.settled(replica.close());
  }

  client(id: NodeId, memberIds = ids) {
    return openClient({ ...this.#common, transport: this.network.transport(id), members: memberIds });
  }

  get leader(): NodeId | undefined {
    return ids.find((id) => !this.network.silent.has(id) && this.replicas.get(id)!.status().leader === id);
  }

  get followers(): NodeId[] {
    return ids.filter((id) => id !== this.leader);
  }

  /** Returns each call's result `SOON_MS` after a leader is elected, or 'no answer'. */
  async soonAfterElection(...calls: readonly Promise<unknown>[]): Promise<unknown[]> {
    const answers: unknown[] = calls.map(() => 'no answer');
    for (const [at, call] of calls.entries()) void call.then((answer) => (answers[at] = answer));
    await this.until(() => this.leader !== undefined);
    await this.clock.run(SOON_MS);
    return [...answers];
  }

  /** A client whose watch waits for the next change. */
  async watching(id: NodeId, memberIds = ids) {
    const watch = this.client(id, memberIds).watch('get');
    await this.settled(watch.next());
    const next = watch.next().then(({ value }) => value);
    await this.clock.run(1000);
    return { next };
  }
}

describe.each(Object.keys(protocols))('on %s', (protocol) => {
  it.each(['freezes', 'is killed'])(
    'commands, queries and watches fail over promptly when the leader %s',
    async (fault) => {
      const cluster = await Cluster.start({ protocol });
      const [writer, reader] = [cluster.client('writer'), cluster.client('reader')];
      for (const client of [writer, reader]) await cluster.settled(client.state.add());
      const { next } = await cluster.watching('watcher');
      const member = cluster.replicas.get(cluster.followers[0]!)!;
      if (fault === 'freezes') cluster.network.silent.add(cluster.leader!);
      else await cluster.kill(cluster.leader!);
      const calls = [writer.state.add(), member.state.add(), reader.state.get(), member.state.get(), next];
      expect(await cluster.soonAfterElection(...calls)).not.toContain('no answer');
      expect(await cluster.settled(reader.state.get())).toBe(4);
    },
  );

  it('a client finds the new leader promptly after each of five leader restarts', async () => {
    const cluster = await Cluster.start({ protocol });
    const client = cluster.client('client');
    for (let count = 1; count <= 5; count++) {
      const leader = cluster.leader!;
      await cluster.kill(leader);
      const call = client.state.add();
      await cluster.open(leader);
      expect(await cluster.soonAfterElection(call)).toEqual([count]);
    }
  });

  it('a partitioned leader forwards its own commands to its successor, which applies each once', async () => {
    const cluster = await Cluster.start({ protocol, more: { state: loggingCalls(state) } });
    const old = cluster.replicas.get(cluster.leader!)!;
    await cluster.settled(old.state.add());
    cluster.network.silent.add(old.transport.id);
    const calls = [];
    for (let count = 0; count < 5; count++, await cluster.clock.run(1)) calls.push(old.state.add());
    await cluster.clock.run(4000);
    cluster.network.silent.clear();
    await cluster.until(() => ![null, old.transport.id].includes(old.status().leader));
    expect(new Set(await cluster.soonAfterElection(...calls))).toEqual(new Set([2, 3, 4, 5, 6]));
  });
});

describe('a client', () => {
  it('abandons a frozen follower, whether or not it has used that follower before', async () => {
    const cluster = await Cluster.start({});
    const order = [...cluster.followers, cluster.leader!];
    const [known, fresh] = [cluster.client('known', order), cluster.client('fresh', order)];
    await cluster.settled(known.state.get());
    expect(known.status().leader).toBe(order[0]);
    cluster.network.silent.add(order[0]!);
    const calls = [known.state.get(), fresh.state.get()];
    await cluster.clock.run(SOON_MS);
    expect(await cluster.soonAfterElection(...calls)).toEqual([0, 0]);
  });

  it('stays with a follower when it cannot reach the leader', async () => {
    const cluster = await Cluster.start({});
    cluster.network.disconnect('watcher', cluster.leader!);
    const { next } = await cluster.watching('watcher', cluster.followers);
    expect(await cluster.soonAfterElection(next, cluster.replicas.get('a')!.state.add())).toEqual([1, 1]);
  });

  it('skips its remaining backoff when a long partition heals', async () => {
    const cluster = await Cluster.start({});
    const client = cluster.client('client');
    await cluster.settled(client.state.add());
    const { next } = await cluster.watching('watcher');
    const pairs = ids.flatMap((id) => ['client', 'watcher'].map((other) => [id, other] as const));
    for (const pair of pairs) cluster.network.disconnect(...pair);
    const calls = [client.state.add(), client.state.get(), next];
    await cluster.clock.run(10_000);
    for (const pair of pairs) cluster.network.connect(...pair);
    expect(await cluster.soonAfterElection(...calls)).not.toContain('no answer');
  });

  it('sends no more messages for 100 idle watches than for one, and none without a watch', async () => {
    const cluster = await Cluster.start({});
    const [one, many, none] = ['one', 'many', 'none'].map((id) => cluster.client(id));
    const watches = [one!.watch('get'), ...Array.from({ length: 100 }, () => many!.watch('get'))];
    await cluster.settled(Promise.all([none!.state.add(), ...watches.map((watch) => watch.next())]));
    for (const watch of watches) void watch.next().then(() => watch.next());
    await cluster.clock.run(2000);
    cluster.network.sent.clear();
    await cluster.clock.run(15_000);
    const { sent } = cluster.network;
    expect([sent.get('many'), sent.get('none')]).toEqual([sent.get('one'), undefined]);
    expect(sent.get('one')).toBeLessThanOrEqual(20);
  });
});
