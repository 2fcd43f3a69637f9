import { expect } from 'vitest';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import type { Transport } from 'quorate/core';
import { RegisterNode } from 'quorate/paxos';
import { counter, defineState, openReplica } from 'quorate/state';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';

export interface Network {
  readonly connect: (instance: Instance) => Transport | Promise<Transport>;
  readonly addressOf: (instance: Instance) => string;
}

type Open<Node> = (
  parts: { transport: Transport; journal: MemoryJournal; members: Record<string, string> },
  instance: Instance,
) => Node | Promise<Node>;

/** Runs one node on each server, with a disk that outlives it. */
function serversOf<Node extends { close(): Promise<void>; stop?(): Promise<void> }>(
  world: World,
  { connect, addressOf }: Network,
  open: Open<Node>,
) {
  const running = new Map<string, { node: Node; transport: Transport }>();
  const disks = new Map<string, MemoryStore>();
  const addresses: Record<string, string> = Object.fromEntries(INITIAL.map((one) => [one.id, addressOf(one)]));
  async function crash(id: string) {
    const { node, transport } = running.get(id)!;
    running.delete(id);
    await transport.close();
    await world.settle(node.close());
  }
  return {
    reachable: () => [...running].filter(([id]) => !world.isolated.has(id)).map(([, { node }]) => node),
    async start(instance: Instance) {
      const { id } = instance;
      addresses[id] = addressOf(instance);
      const journal = new MemoryJournal({ store: disks.get(id) ?? disks.set(id, new MemoryStore()).get(id)! });
      const transport = await connect(instance);
      const node = await world.settle(
        Promise.resolve(open({ transport, journal, members: { ...addresses } }, instance)),
      );
      running.set(id, { node, transport });
    },
    async stop(id: string) {
      const { node } = running.get(id)!;
      await world.settle(node.stop?.() ?? node.close());
      await crash(id);
    },
    crash,
    async discover(instances: readonly Instance[]) {
      for (const [id, { transport }] of running)
        for (const other of instances) if (other.id !== id) transport.setAddress(other.id, addressOf(other));
    },
    verifyBounds() {
      if (world.scale > 1) for (const disk of disks.values()) expect(disk.records.length).toBeLessThan(200);
    },
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await crash(id);
    },
  };
}

/** The workload: one member broadcasts a question, and all other members broadcast a reply. */
export function deployBroadcast(world: World, network: Network): Deployment {
  const { clock, scale } = world;
  const logs = new Map<CausalBroadcast, string[]>();
  let questions = 0;
  const servers = serversOf(world, network, ({ transport, members }, { id }) => {
    for (const other in members) if (other !== id) transport.setAddress(other, members[other]!);
    const times = { exchangeEveryMs: 200 * scale, giveUpAfterMs: 10_000 * scale };
    const node = new CausalBroadcast({ transport, members: Object.keys(members), clock, ...times });
    logs.set(node, []);
    node.on('lost', () => {});
    return node.on('value', (value) => {
      logs.get(node)!.push(value as string);
      if ((value as string).endsWith('?')) node.send(`${value as string} ${id}`);
    });
  });
  const work = async () => servers.reachable()[0]!.send(`${++questions}?`);
  return {
    ...servers,
    work,
    async discover(instances) {
      await servers.discover(instances);
      for (const node of servers.reachable()) node.setMembers(instances.map(({ id }) => id));
    },
    async verify() {
      await work();
      await world.pass(11_000);
      const others = servers.reachable().slice(1);
      for (const log of others.map((node) => logs.get(node)!)) {
        const thread = log.filter((value) => value.startsWith(`${questions}?`));
        expect([thread[0], thread.length]).toEqual([`${questions}?`, others.length]);
        expect(new Set(log).size).toBe(log.length);
      }
    },
  };
}

/**
 * The workload: clients allocate invoice numbers. Each client repeats its call after the next client's call, and must
 * get the same number.
 */
export function deployRegisters(world: World, network: Network): Deployment {
  const { clock, scale } = world;
  const changes = { draw: (last: number | null) => (last ?? 0) + 1 };
  const scaled = scale > 1 && { repeatMs: 100 * scale, checkpointEveryBytes: 4096 };
  const servers = serversOf(world, network, (parts) => RegisterNode.open({ ...parts, changes, clock, ...scaled }));
  let drawn = 0;
  function draw(number: number) {
    const once = { client: `web-${number % 5}`, sequence: number };
    return world.settle(servers.reachable()[1]!.change('invoice', 'draw', undefined, { once }));
  }
  return {
    ...servers,
    async work() {
      expect(await draw(++drawn)).toBe(drawn);
      if (drawn > 1) expect(await draw(drawn - 1)).toBe(drawn - 1);
    },
    async verify() {
      for (const node of servers.reachable()) expect(await world.settle(node.read('invoice'))).toBe(drawn);
    },
  };
}

/** Version 1 stores dollars, and version 2 cents. */
function salesOf(version: number) {
  const unit = version === 1 ? 1 : 100;
  return defineState(
    { total: counter() },
    { sell: ({ total }) => void total.add(unit) },
    { dollars: ({ total }) => total.value / unit },
    version === 1
      ? {}
      : {
          version,
          migrate: ({ total }) => void total.add(99 * total.value),
          revert: ({ total }) => void total.add(total.value / 100 - total.value),
        },
  );
}

export function deployState(world: World, network: Network): Deployment {
  const { clock, scale } = world;
  const scaled = scale > 1 && { electionTimeoutMs: 1000 * scale, heartbeatIntervalMs: 100 * scale };
  const members = Object.fromEntries(INITIAL.map((one) => [one.id, network.addressOf(one)]));
  const servers = serversOf(world, network, ({ transport, journal }, { id, version }) => {
    const options = { transport, journal, state: salesOf(version), clock, callTimeoutMs: 10_000 * scale, ...scaled };
    return openReplica({ ...options, ...(id in members && { members }), snapshotEveryEntries: 20, trailingEntries: 5 });
  });
  let listed: readonly Instance[] = INITIAL;
  let sold = 0;
  async function leader() {
    for (;;) {
      const found = servers.reachable().find((replica) => replica.status().role === 'leader');
      if (found !== undefined) return found.node;
      await world.pass(500);
    }
  }
  return {
    ...servers,
    async discover(instances) {
      for (const { id } of listed.filter(({ id }) => !instances.some((other) => other.id === id)))
        await world.settle((await leader()).changeMembers({ type: 'remove', member: id }));
      for (const one of instances.filter((instance) => !listed.includes(instance))) {
        const member = { id: one.id, address: network.addressOf(one) };
        await world.settle((await leader()).changeMembers({ type: 'add', member, role: 'voter' }));
      }
      listed = [...instances];
    },
    async work() {
      await world.settle(servers.reachable()[1]!.state.sell());
      sold++;
    },
    async verify() {
      for (const { state } of servers.reachable()) expect(await world.settle(state.dollars())).toBe(sold);
    },
  };
}
