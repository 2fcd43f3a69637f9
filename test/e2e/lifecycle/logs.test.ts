import { json } from 'node:stream/consumers';
import { expect } from 'vitest';
import { isQuorateError, type Transport } from 'quorate/core';
import type { CommittedCommand } from 'quorate/host';
import { MultiPaxosNode } from 'quorate/paxos';
import { RaftNode, seedNewCluster } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { ZabNode } from 'quorate/zab';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';
import { networkOf } from './network.ts';
import { describeLifecycle } from './scenarios.ts';

const members = Object.fromEntries(INITIAL.map(({ id, address }) => [id, address]));
const SMALL_LOG = { snapshotEveryEntries: 20, trailingEntries: 5 };

/**
 * The user's state machine: a list of orders. Version 2 applies them asynchronously, and adds a field to its snapshots.
 */
function ordersOf(version: number) {
  return {
    orders: [] as string[],
    apply(commands: readonly CommittedCommand[]) {
      const results = commands.map(({ data }) => this.orders.push(Buffer.from(data).toString()));
      return version === 1 ? results : Promise.resolve(results);
    },
    snapshot() {
      return Buffer.from(JSON.stringify({ orders: this.orders, ...(version > 1 && { version }) }));
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      this.orders = ((await json(chunks)) as { orders: string[] }).orders;
    },
  };
}

type Node = RaftNode<number> | ZabNode<number> | MultiPaxosNode<number>;

function deploy(Protocol: typeof RaftNode | typeof ZabNode | typeof MultiPaxosNode, world: World): Deployment {
  const { clock, scale } = world;
  const connect = networkOf(world);
  const disks = new Map<string, MemoryStore>();
  const running = new Map<string, { node: Node; transport: Transport; state: { orders: string[] } }>();
  const reachable = () => [...running].filter(([id]) => !world.isolated.has(id)).map(([, server]) => server);
  const journalOf = (id: string) =>
    new MemoryJournal({ store: disks.get(id) ?? disks.set(id, new MemoryStore()).get(id)! });
  let listed: readonly Instance[] = INITIAL;
  let attempts = 0;
  // The model: the acknowledged orders, and those with an unknown outcome, which may be applied or not.
  let acknowledged: string[] = [];
  const unknown = new Set<string>();

  /** Retries as a client does while the leader changes. */
  async function onLeader(call: (node: Node) => Promise<unknown>): Promise<void> {
    for (let tries = 1; ; tries++) {
      const { node } = reachable().find((server) => server.node.status().role === 'leader') ?? reachable()[0]!;
      try {
        return void (await world.settle(call(node)));
      } catch (error) {
        if (tries === 20 || !isQuorateError(error) || error.code === 'overloaded') throw error;
        await world.pass(500);
      }
    }
  }

  async function crash(id: string): Promise<void> {
    const { node, transport } = running.get(id)!;
    running.delete(id);
    await world.settle(transport.close().then(() => node.close()));
  }

  return {
    async start(instance) {
      const [transport, state] = [connect(instance), ordersOf(instance.version)];
      const scaled = scale > 1 && {
        electionTimeoutMs: 1000 * scale,
        heartbeatIntervalMs: 100 * scale,
        callTimeoutMs: 10_000 * scale,
        ...SMALL_LOG,
      };
      const options = { transport, journal: journalOf(instance.id), stateMachine: state, clock, ...scaled };
      const node = await world.settle<Node>(
        (Protocol as typeof RaftNode).open(instance.id in members ? { ...options, members } : options),
      );
      running.set(instance.id, { node, transport, state });
    },
    async stop(id) {
      const { node } = running.get(id)!;
      await world.settle(node.stop());
      await crash(id);
    },
    crash,
    async discover(instances) {
      for (const { id } of listed.filter(({ id }) => !instances.some((other) => other.id === id)))
        await onLeader((node) => node.changeMembers({ type: 'remove', member: id }));
      for (const { id, address } of instances.filter((instance) => !listed.includes(instance)))
        await onLeader((node) => node.changeMembers({ type: 'add', member: { id, address }, role: 'voter' }));
      listed = [...instances];
    },
    work: () =>
      onLeader(async (node) => {
        const order = `order ${++attempts}`;
        await node.propose(Buffer.from(order)).catch((error: unknown) => {
          if (isQuorateError(error) && error.outcome === 'unknown') unknown.add(order);
          throw error;
        });
        acknowledged.push(order);
      }),
    async verify() {
      for (const { node, state } of reachable()) {
        await world.settle(node.ready({ timeoutMs: 30_000 * scale }).then(() => node.read()));
        expect(state.orders.filter((order) => !unknown.has(order))).toEqual(acknowledged);
        expect(state.orders).toEqual([...new Set(reachable()[0]!.state.orders)]);
        await world.settle(node.snapshot()); // the next version must restore this snapshot
      }
    },
    verifyBounds() {
      if (scale > 1)
        for (const disk of disks.values()) expect(disk.records.length).toBeLessThan(5 * SMALL_LOG.snapshotEveryEntries);
    },
    async backUp() {
      const [store, saved] = [Object.assign(new MemoryStore(), structuredClone(disks.get('a'))), [...acknowledged]];
      return async () => {
        disks.clear();
        for (const node in members)
          await seedNewCluster(new MemoryJournal({ store }), journalOf(node), { node, members });
        acknowledged = saved;
      };
    },
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await crash(id);
    },
  };
}

describeLifecycle('Raft', (world) => deploy(RaftNode, world));
describeLifecycle('Zab', (world) => deploy(ZabNode, world));
describeLifecycle('Multi-Paxos', (world) => deploy(MultiPaxosNode, world), {
  'a restore from backup': 'seedNewCluster cannot seed a Multi-Paxos log',
});
