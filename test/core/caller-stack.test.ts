import { expect, it, onTestFinished } from 'vitest';
import { openApp } from '../../src/entries/app.ts';
import { Cache } from '../../src/entries/cache.ts';
import { Mutex } from '../../src/entries/coordination.ts';
import { TimeoutError } from '../../src/entries/core.ts';
import { RequestScheduler, Retry, TimeLimit, wrap } from '../../src/entries/resilience.ts';
import { FinalError, saga } from '../../src/entries/transaction.ts';

const never = () => new Promise<never>(() => {});

async function expectCallerInStack(code: string, call: () => Promise<unknown>): Promise<void> {
  const placeOrder = async () => void (await call());
  const error = await placeOrder().catch((reason: unknown) => reason);
  expect(error).toMatchObject({ code, stack: expect.stringContaining('placeOrder') as unknown });
}

async function openMemoryApp() {
  const app = await openApp('memory:', { log() {} });
  onTestFinished(() => app.close());
  return app;
}

const declined = saga('declined', () => Promise.reject(new FinalError('no funds')));

it('the timeout of a TimeLimit has the caller in its stack', () =>
  expectCallerInStack('timeout', () => new TimeLimit({ timeoutMs: 1 }).run(never)));

it('the timeout of the last retry has the caller in its stack', () => {
  const policy = wrap(new Retry({ idempotent: true, maxAttempts: 2, backoffMs: 1 }), new TimeLimit({ timeoutMs: 1 }));
  return expectCallerInStack('timeout', () => policy.run(never));
});

it('the timeout of a cache load has the caller in its stack', () =>
  expectCallerInStack('timeout', () => new Cache({ ttlMs: 1000, loadTimeoutMs: 1, load: never }).fetch('tea')));

it("the timeout of a wait for a job's result has the caller in its stack", async () => {
  const queue = (await openMemoryApp()).jobs.queue('mail');
  const { id } = await queue.add('ann');
  await expectCallerInStack('timeout', () => queue.result(id, { timeoutMs: 1 }));
});

it('the timeout of a wait for a lock has the caller in its stack', async () => {
  const { store } = await openMemoryApp();
  await new Mutex(store, 'billing').lock();
  await expectCallerInStack('timeout', () => new Mutex(store, 'billing').run(never, { timeoutMs: 1 }));
});

it('an aborted saga has the caller in its stack, even if it ended before the call', async () => {
  const { sagas } = await openMemoryApp();
  sagas.work([declined]);
  await expectCallerInStack('transaction-aborted', () => sagas.run(declined, 'order-1'));
  await expectCallerInStack('transaction-aborted', () => sagas.run(declined, 'order-1'));
  await expectCallerInStack('transaction-aborted', () => sagas.result('order-1'));
});

it("a TimeoutError that a task throws keeps the task's stack", async () => {
  const error = new TimeoutError('the bank', 1);
  const { stack } = error;
  await expect(new TimeLimit({ timeoutMs: 60_000 }).run(() => Promise.reject(error))).rejects.toMatchObject({ stack });
});

it("a TimeoutError that is the reason of the caller's signal keeps its stack", async () => {
  const [error, controller, running] = [
    new TimeoutError('the request', 1),
    new AbortController(),
    Promise.withResolvers<void>(),
  ];
  const { stack } = error;
  const scheduler = new RequestScheduler({ maxConcurrent: 1 });
  void scheduler.run(() => running.promise);
  const queued = scheduler.run(never, { signal: controller.signal });
  controller.abort(error);
  await expect(queued).rejects.toMatchObject({ stack });
  running.resolve();
});
