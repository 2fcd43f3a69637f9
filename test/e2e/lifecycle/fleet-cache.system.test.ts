import { expect } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import type { Transport } from 'quorate/core';
import { openTcpTransport } from 'quorate/transport/tcp';
import { freePorts } from '../process/free-ports.ts';
import type { Deployment, Instance, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

interface Server {
  readonly transport: Transport;
  readonly cache: FleetCache<{ updatedAt: Date }>;
  readonly discovery: WritableStreamDefaultWriter<string[]>;
}

/**
 * Uses real sockets. The model: reads never fail, and after each delete the connected members load the row only once in
 * total.
 */
async function deploy({ clock }: World): Promise<Deployment> {
  const [host, spare, ports] = ['127.0.0.1', await freePorts(12), new Map<string, number>()];
  const portOf = ({ address }: Instance) => ports.get(address) ?? ports.set(address, spare.pop()!).get(address)!;
  const running = new Map<string, Server>();
  let [row, loads, listed] = [{ updatedAt: new Date(0) }, 0, [] as string[]];
  const load = () => (loads++, row);
  const servers = () => [...running.values()];
  const fetchAll = (key: string) => Promise.all(servers().map(({ cache }) => cache.fetch(key)));
  async function stop(id: string): Promise<void> {
    const { cache, transport } = running.get(id)!;
    running.delete(id);
    await cache.close().then(() => transport.close());
  }
  return {
    async start(instance) {
      const port = portOf(instance);
      const transport = await openTcpTransport({ id: `${host}:${port}`, cluster: 'shop', listen: { host, port } });
      const lists = new TransformStream();
      const members = lists.readable as unknown as AsyncIterable<string[]>;
      const cache = new FleetCache({ transport, members, load, clock, ttlMs: 60_000, log() {} });
      running.set(instance.id, { transport, cache, discovery: lists.writable.getWriter() });
      await running.get(instance.id)!.discovery.write(listed);
    },
    stop,
    crash: stop,
    async discover(instances) {
      listed = instances.map((instance) => `${host}:${portOf(instance)}`);
      for (const { discovery } of servers()) await discovery.write(listed);
    },
    work: async () => expect(await fetchAll(`${clock.now() % 7}`)).not.toContain(undefined),
    async verify() {
      for (const { transport } of servers())
        await expect
          .poll(() => transport.status().peers.filter(({ connected }) => connected))
          .toHaveLength(running.size - 1);
      for (const { cache } of servers()) {
        [row, loads] = [{ updatedAt: new Date(Number(row.updatedAt) + 1) }, 0];
        await cache.delete('row');
        for (const found of await fetchAll('row')) expect(found).toEqual(row);
      }
      if (running.size === listed.length) expect(loads).toBe(1);
    },
    verifyBounds() {
      for (const { transport } of servers())
        expect(transport.status().peers.filter(({ address }) => address)).toHaveLength(listed.length - 1);
    },
    [Symbol.asyncDispose]: async () => void (await Promise.all([...running.keys()].map(stop))),
  };
}

describeLifecycle('FleetCache over TCP', deploy, {
  'a partition of six hours, with a restart on each side': 'loopback has none; test/traffic/cache cuts members off',
  'a restore from backup': 'it stores nothing',
});
