import { openApp } from 'quorate/app';
import { Cache } from 'quorate/cache';
import { Mutex } from 'quorate/coordination';
import { systemClock } from 'quorate/core';
import { openRequests } from 'quorate/host';
import { balancedFetch } from 'quorate/http';
import { RaftNode } from 'quorate/raft';
import { LeakyQueue, RequestScheduler, Retry, TimeLimit } from 'quorate/resilience';
import { MemoryJournal } from 'quorate/storage/memory';
import { saga } from 'quorate/transaction';
import { MemoryNetwork } from 'quorate/transport/memory';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

/** Installs new fakes of everything that Jest fakes by default. */
function useJestFakes(): void {
  const timers = [
    'setTimeout',
    'clearTimeout',
    'setInterval',
    'clearInterval',
    'setImmediate',
    'clearImmediate',
  ] as const;
  vi.useRealTimers();
  vi.useFakeTimers({ toFake: [...timers, 'Date', 'performance', 'hrtime', 'queueMicrotask'] });
}

await (await openApp('memory:')).close(); // loads the engine
beforeEach(useJestFakes);
afterEach(() => void vi.useRealTimers());

const never = (): Promise<never> => new Promise(() => {});
type Task = () => Promise<Response>;
const answer: Task = async () => new Response(null);

it('a memory app runs a job and a consumer, and closes, while fake time stands still', async () => {
  await using app = await openApp('memory:');
  const stream = app.streams.stream('s');
  await app.jobs.queue('q').add(7);
  app.jobs.queue('q').work(async ({ input }) => void (await stream.append({ data: input })));
  expect(await new Promise((resolve) => stream.consume('group', ({ data }) => resolve(data)))).toBe(7);
});

it('a memory app runs a saga, a contended lock and a rate limit while fake time stands still', async () => {
  await using app = await openApp('memory:');
  const double = saga('double', (step, n: number) => step('multiply', () => 2 * n));
  app.sagas.work([double]);
  expect(await app.sagas.run(double, 'id', 4)).toBe(8);
  expect(await Promise.all([1, 2].map((n) => new Mutex(app.store, 'lock').run(() => n)))).toEqual([1, 2]);
  expect(await app.rateLimiter('limit', { limit: 1, windowMs: 1000 }).run(() => 3)).toBe(3);
});

it('a memory app returns the results of jobs while fake time stands still', async () => {
  await using app = await openApp('memory:');
  const queue = app.jobs.queue<number>('q');
  queue.work(({ input }) => input);
  for (const n of [1, 2, 3]) expect(await queue.result((await queue.add(n)).id)).toBe(n);
});

it('Raft nodes with a leader commit, read and close while fake time stands still', async () => {
  const network = new MemoryNetwork();
  const members = { a: null, b: null, c: null };
  const stateMachine = { apply: (commands: readonly unknown[]) => commands.map(() => 'applied') };
  const options = { members, stateMachine, forwardProposals: true };
  const open = (id: string) =>
    RaftNode.open({ ...options, transport: network.transport(id), journal: new MemoryJournal() });
  const nodes = await Promise.all(Object.keys(members).map(open));
  await vi.advanceTimersByTimeAsync(10_000);
  for (const node of nodes) expect(await node.propose(Uint8Array.of(1))).toBe('applied');
  for (const node of nodes) await node.read();
  await Promise.all(nodes.map((node) => node.close()));
});

it('running all timers ends after the last attempt of a Retry around a TimeLimit', async () => {
  const limit = new TimeLimit({ timeoutMs: 100 });
  let calls = 0;
  const result = new Retry({ idempotent: true }).run(() => limit.run(() => (++calls < 3 ? never() : calls)));
  await vi.runAllTimersAsync();
  expect(await result).toBe(3);
});

it('Cache expires a value when fake time advances synchronously', () => {
  vi.useRealTimers().useFakeTimers();
  const cache = new Cache({ ttlMs: 1000 });
  cache.set('a', 1);
  vi.advanceTimersByTime(999);
  expect(cache.get('a')).toBe(1);
  vi.advanceTimersByTime(1);
  expect(cache.get('a')).toBeUndefined();
});

it('LeakyQueue releases a call after the timer of an earlier call was discarded', async () => {
  const queue = new LeakyQueue({ limit: 1, windowMs: 100, maxWaitMs: 1000 });
  const first = queue.run(answer);
  const second = queue.run(answer);
  useJestFakes();
  await Promise.all([first, second, queue.run(answer), vi.runAllTimersAsync()]);
  expect(queue.status().passed).toBe(3);
});

describe.each<[string, (task: Task) => () => Promise<unknown>]>([
  [
    'TimeLimit',
    (task) => {
      const limit = new TimeLimit({ timeoutMs: 5000 });
      return () => limit.run(task);
    },
  ],
  [
    'RequestScheduler',
    (task) => {
      const scheduler = new RequestScheduler({ maxConcurrent: 1, queueTimeoutMs: 5000 });
      return () => Promise.all([scheduler.run(task), scheduler.run(task)]);
    },
  ],
  [
    'Cache',
    (load) => {
      const cache = new Cache({ load, loadTimeoutMs: 5000 });
      return () => cache.fetch(cache.status().loads);
    },
  ],
  [
    'balancedFetch',
    (fetch) => {
      const api = balancedFetch({ servers: ['http://a.test'], fetch, timeoutMs: 5000 });
      return () => api.fetch('/');
    },
  ],
])('%s', (_, create) => {
  it('leaves no fake timer after a call', async () => {
    await create(answer)();
    await vi.advanceTimersByTimeAsync(0);
    expect(vi.getTimerCount()).toBe(0);
  });

  it.each(['real', 'other fake'])(
    'times out in fake time even if an earlier call ran under %s timers',
    async (earlier) => {
      if (earlier === 'real') vi.useRealTimers();
      const task = vi.fn(answer);
      const call = create(task);
      await call();
      useJestFakes();
      task.mockImplementation(never);
      const rejected = vi.fn();
      call().catch(rejected);
      await vi.advanceTimersByTimeAsync(4999);
      expect(rejected).not.toHaveBeenCalled();
      await vi.advanceTimersByTimeAsync(1);
      expect(rejected).toHaveBeenCalledOnce();
    },
  );
});

it('a memory app that held a lock leaves no fake timer after it closes', async () => {
  const app = await openApp('memory:');
  await new Mutex(app.store, 'lock').run(() => {});
  await app.close();
  expect(vi.getTimerCount()).toBe(0);
});

it('an answered request leaves no fake timer', async () => {
  const network = new MemoryNetwork();
  openRequests(network.transport('server').channel('echo'), { handler: (body) => body });
  await openRequests(network.transport('client').channel('echo')).request('server', 1);
  expect(vi.getTimerCount()).toBe(0);
});

it('systemClock reads the fake time, whatever an earlier test did', () => {
  vi.advanceTimersByTime(60_000);
  expect(systemClock.now()).toBe(60_000);
  useJestFakes();
  expect(systemClock.now()).toBe(0);
});
