import { expect } from 'vitest';
import { Membership } from 'quorate/membership';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';
import { networkOf } from './network.ts';
import { describeLifecycle } from './scenarios.ts';

/** The model: each member lists exactly the running members on its side of a partition, with their versions. */
function deploy(world: World): Deployment {
  const { clock, scale, isolated } = world;
  const connect = networkOf(world);
  const timers = { probeIntervalMs: 1000 * scale, syncIntervalMs: 30_000 * scale, healIntervalMs: 30_000 * scale };
  const running = new Map<string, Instance & { member: Membership; close(): Promise<void> }>();
  let [pid, seeds] = [0, INITIAL];
  async function crash(id: string): Promise<void> {
    await world.settle(running.get(id)!.close());
    running.delete(id);
  }
  return {
    async start(instance) {
      const transport = connect(instance);
      const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: ++pid, pid };
      const metadata = { version: `${instance.version}` };
      const member = new Membership({ transport, gpid, clock, metadata, seed: pid, ...(scale > 1 && timers) });
      running.set(instance.id, { ...instance, member, close: () => member.close().then(() => transport.close()) });
      // Keeps retrying in the background.
      member.join(Object.fromEntries(seeds.map(({ id, address }) => [id, address]))).catch(() => {});
    },
    stop: (id) => world.settle(running.get(id)!.member.leave()).then(() => crash(id)),
    crash,
    discover: async (instances) => void (seeds = instances.slice(0, 3)),
    async work() {},
    async verify() {
      await world.pass(5000);
      for (const { id, member } of running.values()) {
        const reachable = [...running.values()].filter((other) => isolated.has(other.id) === isolated.has(id));
        const listed = member.members().filter(({ state }) => state === 'alive' || state === 'suspect');
        expect(listed.map(({ name, metadata }) => `${name} ${metadata['version']}`).sort()).toEqual(
          reachable.map((other) => `${other.id} ${other.version}`).sort(),
        );
      }
    },
    verifyBounds: () => running.forEach(({ member }) => expect(member.status().queuedNews).toBe(0)),
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await crash(id);
    },
  };
}

describeLifecycle('Membership', deploy, { 'a restore from backup': 'it stores nothing' });
