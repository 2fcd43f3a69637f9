/** CRDT replicas, a fleet cache and a causal broadcast under load, while discovery reaches each process at another time. */
import { expect, it } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { counter } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { MemoryNetwork } from 'quorate/transport/memory';
import { Traffic } from './harness.ts';

async function startFleet(size: number, latencyMs: number) {
  const traffic = new Traffic();
  const { clock, random } = traffic;
  const network = new MemoryNetwork({ clock, latencyMs });
  const registered = new Set<string>();
  const problems: unknown[] = [];
  let sales = 0;
  async function* discover(): AsyncGenerator<string[]> {
    for (;;) yield await traffic.delay(200 + 800 * random()).then(() => [...registered]);
  }
  async function start(id: string) {
    const options = { transport: network.transport(id), clock, onError: (error: unknown) => void problems.push(error) };
    const replica = await openMergeReplica({ ...options, random, members: discover(), shape: { sales: counter() } });
    const cache = new FleetCache({
      ttlMs: Infinity,
      ...options,
      random,
      members: discover(),
      load: () => sales,
      onError() {},
    });
    const [chat, got] = [new CausalBroadcast({ ...options, members: discover() }), new Set<number>()];
    chat.on('value', (value) => {
      const [sale, cause] = value as [number, number | null];
      if (id === 'p0' && cause !== null && !got.has(cause)) problems.push(`${sale} came before ${cause}`);
      got.add(sale);
    });
    await replica.ready();
    registered.add(id);
    return { id, replica, cache, chat, got };
  }
  const [serving] = await Promise.all([
    Promise.all(Array.from({ length: size }, (_, n) => start(`p${n}`))),
    clock.run(5000),
  ]);
  const pick = () => serving[Math.floor(random() * serving.length)]!;
  async function sell(): Promise<void> {
    const [{ replica, cache, chat, got }, sale] = [pick(), ++sales];
    replica.data.sales.add(1);
    chat.send([sale, [...got].at(-1) ?? null]);
    got.add(sale);
    await cache.delete('sales');
    if ((await pick().cache.fetch('sales'))! < sale) throw new Error('stale');
  }
  async function deploy(): Promise<void> {
    for (let n = 0; n < 3; n++) {
      serving.push(await start(`new${n}`));
      const { id, replica, cache, chat } = serving[1]!;
      registered.delete(id);
      await traffic.delay(2000); // drains
      serving.splice(1, 1);
      await Promise.all([replica.close(), cache.close(), chat.close()]);
    }
  }
  async function cutLink(): Promise<void> {
    network.disconnect('p0', 'p1');
    await traffic.delay(12_000);
    network.connect('p0', 'p1');
  }
  return {
    traffic,
    serving,
    problems,
    sell,
    events: { 'no fault': async () => {}, 'a deploy': deploy, 'a cut link': cutLink },
  };
}

it.each([
  [3, 1, 'no fault', 1],
  [2, 1, 'a deploy', 0.9],
  [4, 50, 'a deploy', 0.9],
  [4, 1, 'a cut link', 0.7],
] as const)('%i members with a latency of %i ms lose no change with %s', async (size, latencyMs, event, freshShare) => {
  const { traffic, serving, problems, sell, events } = await startFleet(size, latencyMs);
  const [outcomes] = await Promise.all([traffic.offer({ perSecond: 5, durationMs: 16_000 }, sell), events[event]()]);
  await traffic.clock.run(5000);
  expect(problems).toEqual([]);
  expect(serving[0]!.got.size).toBe(outcomes.offered);
  for (const { replica, got } of serving)
    expect([replica.data.sales.value, got.has(outcomes.offered)]).toEqual([outcomes.offered, true]);
  expect(outcomes.usefulShare).toBeGreaterThanOrEqual(freshShare);
});
