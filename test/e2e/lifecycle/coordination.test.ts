import { expect, it } from 'vitest';
import { createStore, unavailableError, type StoreEngine } from 'quorate/coordination';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { clientOf } from '../../services/coordination/owners.ts';
import { deploy, type StoreBackend } from './coordination.ts';
import { INITIAL, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

/** One process's connection to a shared engine. */
function connect(engine: StoreEngine, isPartitioned: () => boolean): StoreEngine {
  const remote =
    <Args extends unknown[], Result>(call: (...args: Args) => Promise<Result>) =>
    (...args: Args) =>
      isPartitioned() ? Promise.reject(unavailableError('memory', 'no route')) : call(...args);
  return {
    ...engine,
    get: remote(engine.get.bind(engine)),
    put: remote(engine.put.bind(engine)),
    delete: remote(engine.delete.bind(engine)),
    list: remote(engine.list.bind(engine)),
    subscribe: (prefix, push, gap) =>
      remote(() => engine.subscribe!(prefix, (change) => (isPartitioned() ? gap() : push(change)), gap))(),
    openSession: remote(async (ttlMs: number) => {
      const session = await engine.openSession(ttlMs);
      return { id: session.id, ttlMs, renew: remote(session.renew.bind(session)), end: remote(() => session.end()) };
    }),
  };
}

function inMemory(world: World): StoreBackend {
  const { clock, scale } = world;
  // Retries have fixed timers, so the whole clock is slowed down.
  const after: typeof clock.after = (ms, call) => clock.after(ms * scale, call);
  const slow = { now: () => clock.now() / scale, wall: () => clock.wall() / scale, after };
  const engine = clientOf(new MemoryEngine(slow), slow);
  return {
    connect: (isPartitioned) => createStore(connect(engine, isPartitioned), { log() {} }),
    settle: (promise) => world.settle(promise),
    eventually: (check) => world.pass(40_000).then(check),
    async [Symbol.asyncDispose]() {},
  };
}

describeLifecycle('a registry, settings, an election and shards', (world) => deploy(world, inMemory(world)), {
  'a restore from backup': 'the engine in memory has no backup',
});

it('the registry, settings, election and shards recover from outages that expire all sessions', async () => {
  const world = new World(1);
  await using part = await deploy(world, inMemory(world));
  for (const instance of INITIAL) await part.start(instance);
  for (let outage = 0; outage < 4; outage++) {
    for (const { id } of INITIAL) world.isolated.add(id);
    await part.work();
    await world.pass(20_000);
    world.isolated.clear();
    await expect(part.verify()).resolves.toBeUndefined();
  }
});
