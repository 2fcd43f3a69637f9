import { expect, it, vi } from 'vitest';
import { Mutex, Settings, unavailableError } from '../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { openAndStartStore, startStore } from '../../../src/services/coordination/server.ts';

const options = { lazyConnect: true, onError() {} };
const cacheOf = (value: unknown) => ({
  load: () => JSON.stringify({ version: 1, value, changedAt: 1, note: '' }),
  save() {},
});

it.each(['before', 'after'])(
  'a lazy store opens during an outage, and recovers (engine created %s connecting)',
  async (when) => {
    const engine = new MemoryEngine(new VirtualClock());
    const { name, caps, clock } = engine;
    const firstRequest = vi.fn(async () => {}).mockRejectedValueOnce(unavailableError('memory', 'it is down'));
    const close = vi.spyOn(engine, 'close');
    const store = await (when === 'before'
      ? startStore(engine, options, firstRequest)
      : openAndStartStore({ name, caps, clock, methods: engine }, options, () =>
          firstRequest().then(() => [engine, async () => {}] as const),
        ));
    expect((await new Settings(store, 'shop', { initial: 0, cache: cacheOf(10) }).get()).value).toBe(10);
    expect(store.hasAnswered).toBe(false);
    await Promise.all([store.put('a', '1'), new Mutex(store, 'a').run(() => {})]);
    await store.close();
    expect([firstRequest.mock.calls.length, close.mock.calls.length]).toEqual([2, 1]);
  },
);

it('a signal or `close` ends a call that waits for the connection', async () => {
  const store = await startStore(new MemoryEngine(new VirtualClock()), options, () => new Promise(() => {}));
  const controller = new AbortController();
  const calls = Promise.allSettled([store.put('a', '1', { signal: controller.signal }), store.get('a')]);
  controller.abort('stop');
  await store.close();
  expect(await calls).toMatchObject([{ reason: 'stop' }, { reason: { code: 'closed' } }]);
});

it('closing a lazy store also closes an engine that is still connecting', async () => {
  const [clock, close] = [new VirtualClock(), vi.fn(async () => {})];
  const engine = Object.assign(new MemoryEngine(clock), { close });
  const outline = { name: engine.name, caps: engine.caps, clock, methods: engine };
  const store = await openAndStartStore(outline, options, async () => {
    await new Promise<void>((resolve) => clock.after(100, resolve));
    return [engine, async () => {}];
  });
  await Promise.allSettled([store.get('a'), store.close(), clock.run(200)]);
  expect(close).toHaveBeenCalledOnce();
});
