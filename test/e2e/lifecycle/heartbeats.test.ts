import { expect } from 'vitest';
import type { Transport } from 'quorate/core';
import { Heartbeats } from 'quorate/detector/heartbeats';
import type { Deployment, Instance, World } from './deployment.ts';
import { networkOf } from './network.ts';
import { describeLifecycle } from './scenarios.ts';

/** One monitor watches workers, which report their version. */
function deploy(world: World): Deployment {
  const { clock, scale } = world;
  const connect = networkOf(world);
  let pid = 0;
  function open(instance: Instance) {
    const transport = connect(instance);
    const gpid = `10.0.0.1:4100:${Math.round(clock.wall()) * 1000 + ++pid}:${pid}`;
    return {
      transport,
      gpid,
      heartbeats: new Heartbeats({ transport, gpid, clock, ...(scale > 1 && { intervalMs: 1000 * scale }) }),
    };
  }
  const monitor = open({ id: 'monitor', version: 1, address: 'monitor:1' }).heartbeats;
  const running = new Map<string, Instance & { transport: Transport; gpid: string; heartbeats: Heartbeats }>();
  const falsePositives: string[] = [];
  monitor.on('suspected', ({ peer }) => void (world.isolated.has(peer) || falsePositives.push(peer)));
  let watched: string[] = [];

  function expectedOf(id: string) {
    const worker = running.get(id);
    if (worker === undefined) return { condition: 'stopped' };
    if (world.isolated.has(id)) return { condition: 'suspected' };
    return { condition: 'trusted', run: worker.gpid, metadata: { version: `${worker.version}` } };
  }

  async function crash(id: string): Promise<void> {
    const { transport, heartbeats } = running.get(id)!;
    running.delete(id);
    await world.settle(heartbeats.close().then(() => transport.close()));
  }

  return {
    async start(instance) {
      const worker = { ...instance, ...open(instance) };
      worker.transport.setAddress('monitor', 'monitor:1');
      worker.heartbeats.report({ metadata: { version: `${instance.version}` } });
      worker.heartbeats.beatTo('monitor');
      running.set(instance.id, worker);
    },
    stop: (id) => world.settle(running.get(id)!.heartbeats.stop()).then(() => crash(id)),
    crash,
    async discover(instances) {
      const ids = instances.map(({ id }) => id);
      for (const id of watched) if (!ids.includes(id)) monitor.unwatch(id);
      for (const id of (watched = ids)) monitor.watch(id);
    },
    work: async () => expect(falsePositives).toEqual([]),
    async verify() {
      await world.pass(2000);
      expect(watched.map((id) => monitor.peer(id))).toMatchObject(watched.map(expectedOf));
    },
    verifyBounds: () => expect(monitor.peers()).toHaveLength(watched.length),
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await crash(id);
      await monitor.close();
    },
  };
}

describeLifecycle('Heartbeats', deploy, { 'a restore from backup': 'it stores nothing' });
