import { expect } from 'vitest';
import type { Transport } from 'quorate/core';
import { counter, map, set } from 'quorate/merge';
import { openMergeReplica, type MergeReplica } from 'quorate/merge/replica';
import { MemoryJournal } from 'quorate/storage/memory';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';
import { networkOf } from './network.ts';
import { describeLifecycle } from './scenarios.ts';

const shape = { sales: counter(), logins: set<number>(), hits: map(counter()) };

/** Every server counts sales and hits. One server also replaces the login and deletes old hits. */
function deploy(world: World): Deployment {
  const connect = networkOf(world);
  const running = new Map<string, { transport: Transport; replica: MergeReplica<typeof shape> }>();
  const journals: Record<string, MemoryJournal> = {};
  const problems: unknown[] = [];
  let listed: readonly Instance[] = INITIAL;
  let [sales, round, starts] = [0, 0, 0];
  const members = () => Object.fromEntries(listed.map((instance) => [instance.id, instance.address]));
  const reachable = () => [...running].filter(([id]) => !world.isolated.has(id)).map(([, { replica }]) => replica);

  async function close(id: string): Promise<void> {
    const { replica, transport } = running.get(id)!;
    running.delete(id);
    await world.settle(replica.close().then(() => transport.close()));
  }

  return {
    async start(instance) {
      const transport = connect(instance);
      const replica = await openMergeReplica({
        transport,
        shape,
        members: members(),
        journal: (journals[instance.id] ??= new MemoryJournal()),
        clock: world.clock,
        compareEveryMs: 2000 * world.scale,
        onError: (error) => problems.push(error),
      });
      running.set(instance.id, { transport, replica });
      starts++;
    },
    /** Discovery drops the server before its last request ends. */
    async stop(id) {
      const { [id]: _, ...others } = members();
      for (const replica of reachable()) replica.setMembers(others);
      running.get(id)!.replica.data.sales.add(1);
      sales++;
      await close(id);
      for (const replica of reachable()) replica.setMembers(members());
    },
    async crash(id) {
      await running.get(id)!.transport.close();
      await close(id);
    },
    async discover(instances) {
      listed = instances;
      for (const { replica } of running.values()) replica.setMembers(members());
    },
    async work() {
      const { logins, hits } = reachable()[0]!.data;
      for (const login of [...logins]) logins.delete(login);
      for (const key of hits.keys()) hits.delete(key);
      logins.add(++round);
      for (const { data } of reachable()) {
        data.sales.add(1);
        data.hits.get(`${round}`).add(1);
        sales++;
      }
    },
    async verify() {
      await world.pass(10_000);
      for (const replica of reachable()) {
        await world.settle(replica.ready());
        expect(replica.data.logins.has(round)).toBe(true);
        // The last server to stop has a sale that only its journal holds.
        if (listed.every(({ id }) => running.has(id))) expect(replica.data.sales.value).toBe(sales);
      }
      expect(problems).toEqual([]);
    },
    verifyBounds() {
      for (const replica of reachable()) expect(replica.status().entries).toBeLessThan(starts + 20);
    },
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await close(id);
    },
  };
}

describeLifecycle('MergeReplica', deploy, { 'a restore from backup': 'replicas restore each other' });
