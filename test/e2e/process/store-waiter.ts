/**
 * Runs the wait named by the first argument. Only that wait can keep the process alive: system clock timers are
 * unref'd, and there is no socket.
 */
import { once } from 'node:events';
import { EngineCalls } from '../../../src/engines/client/engine-calls.ts';
import {
  createStore,
  Election,
  memoryStore,
  Mutex,
  Registry,
  Semaphore,
  Settings,
  unavailableError,
  type StoreEngine,
} from '../../../src/entries/coordination.ts';
import { systemClock as clock } from '../../../src/entries/core.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';
import { clientOf } from '../../services/coordination/owners.ts';

const engine = clientOf(new MemoryEngine(clock), clock);
const store = createStore(engine);
const controller = new AbortController();
const { signal } = controller;
const unavailable = (): Promise<never> => Promise.reject(unavailableError('memory', 'it is away'));

async function readAll(source: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of source);
}

/** An engine whose first session expires at once, and which cannot open another. */
function losingSession(): StoreEngine {
  let sessions = 0;
  return {
    ...engine,
    openSession: async (ttlMs) =>
      sessions++ > 0 ? unavailable() : { ...(await engine.openSession(ttlMs)), ttlMs: 20, renew: unavailable },
    put: unavailable,
  };
}

const waits: Readonly<Record<string, () => Promise<unknown>>> = {
  'a lock whose session is lost': () => new Mutex(createStore(losingSession()), 'a').lock({ signal }),
  'an action under a lock': () => new Mutex(store, 'a').run(() => once(signal, 'abort')),
  'an action with a permit': () => new Semaphore(store, 'a', 1).run(() => once(signal, 'abort')),
  'a watch': () => readAll(store.watch('', { signal })),
  'a watch of a service': () => readAll(new Registry(store).watch('a', { signal })),
  'a watch of settings': () => readAll(new Settings(store, 'a', { initial: 1 }).watch({ signal })),
  'an observer in an outage': () =>
    readAll(new Election(createStore({ ...engine, list: unavailable }), 'a').observe({ signal })),
  'the end of a key': () =>
    createStore({ ...engine, untilGone: async () => void (await once(signal, 'abort')) }).untilGone('a'),
  'an answer': () =>
    new EngineCalls({ engine: 'etcd', clock, timeoutMs: 60_000 }).run(signal, () => new Promise(() => {})),
  'a watch that is not read': () => store.watch('')[Symbol.asyncIterator]().next(),
  'a watch of its own memory': async () => void readAll(memoryStore().watch('')),
};

clock.after(200, () => controller.abort());
await waits[process.argv[2]!]!().catch((error: unknown) => {
  if (!signal.aborted) throw error;
});
