import { json } from 'node:stream/consumers';
import { expect } from 'vitest';
import type { Transport } from 'quorate/core';
import { openRequests, type CommittedCommand } from 'quorate/host';
import { LeaderRoute, openSession, serveClients, withSessions, type Session } from 'quorate/host/sessions';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';
import { networkOf } from './network.ts';
import { describeLifecycle } from './scenarios.ts';

const members = Object.fromEntries(INITIAL.map(({ id, address }) => [id, address]));

/** The user's state machine, which hands out invoice numbers. */
class Invoices {
  last = 0;
  apply(commands: readonly CommittedCommand[]) {
    return commands.map(() => ++this.last);
  }
  snapshot() {
    return [Buffer.from(String(this.last))];
  }
  async restore(chunks: AsyncIterable<Uint8Array>) {
    this.last = (await json(chunks)) as number;
  }
}

async function openServer({ clock, scale }: World, transport: Transport, store: MemoryStore) {
  const invoices = new Invoices();
  const stateMachine = withSessions(invoices);
  const requests = openRequests(transport.channel('clients'), { clock });
  const node = await RaftNode.open({
    transport,
    journal: new MemoryJournal({ store }),
    stateMachine,
    clock,
    ...(transport.id in members && { members }),
    ...(scale > 1 && { electionTimeoutMs: 1000 * scale, heartbeatIntervalMs: 100 * scale }),
    snapshotEveryEntries: 20,
    trailingEntries: 5,
  });
  serveClients(requests, node);
  return { node, transport, invoices, stateMachine };
}

/**
 * The workload: a client in another process draws invoice numbers, which must have no gap and no duplicate. With the
 * default timers it keeps one session throughout. In the long scenarios it abandons a session for each number.
 */
function deploy(world: World): Deployment {
  const { clock, scale } = world;
  const connect = networkOf(world);
  const disks = new Map<string, MemoryStore>();
  const running = new Map<string, Awaited<ReturnType<typeof openServer>>>();
  const reachable = () => [...running].filter(([id]) => !world.isolated.has(id)).map(([, server]) => server);
  const transport = connect({ id: 'client', version: 1, address: 'client:1' });
  for (const { id, address } of INITIAL) transport.setAddress(id, address);
  const requests = openRequests(transport.channel('clients'), { clock });
  const route = new LeaderRoute<number>({ transport, requests, members: Object.keys(members) });
  let listed: readonly Instance[] = INITIAL;
  let session: Session<number> | undefined;
  let drawn = 0;

  async function leader() {
    for (;;) {
      const found = reachable().find(({ node }) => node.status().role === 'leader');
      if (found !== undefined) return found.node;
      await world.pass(500);
    }
  }

  async function crash(id: string): Promise<void> {
    const server = running.get(id)!;
    running.delete(id);
    await world.settle(server.transport.close().then(() => server.node.close()));
  }

  return {
    async start(instance) {
      const store = disks.get(instance.id) ?? new MemoryStore();
      disks.set(instance.id, store);
      running.set(instance.id, await world.settle(openServer(world, connect(instance), store)));
    },
    async stop(id) {
      await world.settle(running.get(id)!.node.stop());
      await crash(id);
    },
    crash,
    async discover(instances) {
      for (const { id } of listed.filter(({ id }) => !instances.some((other) => other.id === id)))
        await world.settle((await leader()).changeMembers({ type: 'remove', member: id }));
      for (const { id, address } of instances.filter((instance) => !listed.includes(instance)))
        await world.settle((await leader()).changeMembers({ type: 'add', member: { id, address }, role: 'voter' }));
      listed = [...instances];
      for (const { id, address } of instances) transport.setAddress(id, address);
      await world.settle(route.learnMembers());
    },
    async work() {
      if (session === undefined || scale > 1) session = await world.settle(openSession(route, { clock }));
      expect(await world.settle(session.propose(Uint8Array.of(1)))).toBe(++drawn);
    },
    async verify() {
      for (const { node, invoices } of reachable()) {
        await world.settle(node.ready({ timeoutMs: 30_000 * scale }).then(() => node.read()));
        expect(invoices.last).toBe(drawn);
      }
    },
    verifyBounds() {
      const perTimeout = Math.max(3600 / scale, 16);
      for (const { stateMachine } of reachable())
        expect(stateMachine.status().sessions).toBeLessThanOrEqual(scale > 1 ? perTimeout + 17 : 1);
    },
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await crash(id);
      await transport.close();
    },
  };
}

describeLifecycle('client sessions', deploy, {
  'a restore from backup': 'sessions are restored with their log, and a client must then open a new one',
});
