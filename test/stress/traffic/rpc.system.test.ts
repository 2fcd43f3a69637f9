import { describe, expect, it } from 'vitest';
import { ConcurrencyLimiter } from 'quorate/resilience';
import { defineService, implement, limited, method, rpcClient, rpcServer } from 'quorate/rpc';
import { MemoryNetwork } from 'quorate/transport/memory';
import { FAULTS, Traffic } from './harness.ts';

const WORKERS = 4;
const service = defineService('s', { work: method({ idempotent: true }) });

async function open(latencyMs: number, count: number) {
  const traffic = new Traffic();
  const { clock, random } = traffic;
  const network = new MemoryNetwork({ clock, latencyMs: latencyMs / 100 });
  const ids = Array.from({ length: count }, (_, i) => `s${i}`);
  const servers = ids.map((id) => {
    const server = traffic.server({ latencyMs, workers: WORKERS });
    const services = [implement(service, { work: (_, { signal }) => server.call(signal) })];
    const middleware = [limited(new ConcurrencyLimiter({ clock }))];
    rpcServer({ services, middleware, clock, log() {} }).listen(network.transport(id));
    return server;
  });
  const timeoutMs = 20 * latencyMs;
  const client = rpcClient({ transport: network.transport('client'), servers: ids, timeoutMs, clock, random });
  const { work } = client.service(service);
  await clock.run(latencyMs);
  /** Offers about `calls` calls at a multiple of the servers' capacity, and waits for them. */
  async function offer(load: number, calls = 200) {
    const perMs = (load * count * WORKERS) / latencyMs;
    const outcomes = await traffic.offer({ perSecond: 1000 * perMs, durationMs: calls / perMs }, () => work());
    await clock.run(timeoutMs);
    return outcomes;
  }
  return { clock, servers, offer, received: () => servers.reduce((sum, { received }) => sum + received, 0) };
}

describe.each([
  [1, 2],
  [100, 10],
  [30_000, 2],
])('RPC calls of %i ms to %i servers', (latencyMs, count) => {
  it('run once each while the servers are healthy', async () => {
    const { offer, received } = await open(latencyMs, count);
    const { offered, useful } = await offer(0.5);
    expect([useful, received()]).toEqual([offered, offered]);
  });

  it.each([2, 10])(
    "use most of the servers' capacity when the load is %i times that capacity, and recover immediately",
    async (load) => {
      const { offer } = await open(latencyMs, count);
      expect((await offer(load, 200 * load)).usefulShare * load).toBeGreaterThan(0.7);
      expect((await offer(0.5, 100)).usefulShare).toBeGreaterThan(0.98);
    },
  );

  it.each(FAULTS)(
    'continue while a server has the fault `%s`, and return to that server a minute after the fault ends',
    async (fault) => {
      const { clock, servers, offer, received } = await open(latencyMs, count);
      const faulty = servers[0]!;
      faulty.fault = fault;
      const { usefulShare, offered } = await offer(0.3);
      // Known limit: a failing server is avoided for only 15 s, so it keeps its share of calls that are about as rare.
      expect(usefulShare).toBeGreaterThan(latencyMs === 30_000 ? 0.5 : 0.7);
      expect(received()).toBeLessThan(1.3 * offered);
      [faulty.fault, faulty.received] = [null, 0];
      await clock.run(60_000);
      expect((await offer(0.3)).usefulShare).toBeGreaterThan(0.98);
      expect(faulty.received).toBeGreaterThan(80 / count);
    },
  );
});
