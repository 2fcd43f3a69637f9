import { expect, it, vi } from 'vitest';
import { openApp } from 'quorate/app';
import { Mutex, Semaphore } from 'quorate/coordination';
import { pause } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { saga } from 'quorate/transaction';

async function open() {
  const clock = new VirtualClock();
  const app = await openApp('memory:', { clock });
  /** Lets pending work start, then returns how long `close` takes, in whole seconds. */
  const secondsToClose = async (): Promise<number> => {
    await clock.run(100);
    const closed = app.close().then(() => Math.round(clock.now() / 1000));
    await clock.run(40_000);
    return closed;
  };
  return { app, clock, mutex: new Mutex(app.store, 'books'), secondsToClose };
}

it('`close()` lets a callback that holds a permit finish and acquire more locks', async () => {
  const { app, clock, mutex, secondsToClose } = await open();
  const result = new Semaphore(app.store, 'exports', 2).run(async (permit) => {
    await pause(clock, 3000);
    return mutex.run(() => permit.requireHeld());
  });
  expect(await secondsToClose()).toBe(3);
  await result;
});

it("`close()` aborts the signal of a loop that holds a lock, and waits for the loop's cleanup", async () => {
  const { clock, mutex, secondsToClose } = await open();
  const lead = async (): Promise<never> => {
    for (;;) await mutex.run(({ signal }) => pause(clock, 1e6, signal).then(() => pause(clock, 2000)));
  };
  const error = lead().catch((error: unknown) => error);
  expect(await secondsToClose()).toBe(2);
  expect(await error).toMatchObject({ code: 'closed' });
});

it('`close()` waits at most 9 s for a callback that never releases its lock', async () => {
  const { clock, mutex, secondsToClose } = await open();
  void mutex.run(() => pause(clock, 1e6));
  expect(await secondsToClose()).toBe(9);
});

it.each([0, 2])(
  '`close()` does not wait for a lock callback that itself calls `close()` after %i s',
  async (seconds) => {
    const { app, clock, mutex, secondsToClose } = await open();
    void mutex.run(() => pause(clock, seconds * 1000).then(app.close));
    expect(await secondsToClose()).toBe(seconds);
  },
);

it('`close()` stops waiting for a write that the engine never answers', async () => {
  const { app, secondsToClose } = await open();
  vi.spyOn(app.jobs.engine, 'add').mockReturnValue(new Promise(() => {}));
  const error = app.jobs
    .queue('mails')
    .add(1)
    .catch((error: unknown) => error);
  expect(await secondsToClose()).toBe(8);
  expect(await error).toMatchObject({ code: 'closed', outcome: 'unknown' });
});

it("a job handler can start the process's first saga while the app is closing", async () => {
  const { app, clock, secondsToClose } = await open();
  const order = saga('order', () => {});
  const worker = app.jobs.queue('orders').work(() => pause(clock, 1000).then(() => app.sagas.start(order, 'o1')));
  void app.jobs.queue('orders').add(1);
  await secondsToClose();
  expect(worker.status().done).toBe(1);
});

it('a job handler can take a lock while the app is closing', async () => {
  const { app, clock, mutex, secondsToClose } = await open();
  const worker = app.jobs.queue('orders').work(() => pause(clock, 1000).then(() => mutex.run(() => {})));
  void app.jobs.queue('orders').add(1);
  await secondsToClose();
  expect(worker.status().done).toBe(1);
});

it('`close()` closes a saga coordinator that a job handler opened during the drain', async () => {
  const { app, clock, secondsToClose } = await open();
  let close: unknown;
  app.jobs.queue('orders').work(async () => {
    await pause(clock, 1000);
    close = vi.spyOn(app.sagas, 'close');
  });
  void app.jobs.queue('orders').add(1);
  await secondsToClose();
  expect(close).toHaveBeenCalledOnce();
});

it('`close()` inside a lock callback still waits for the holders of other locks', async () => {
  const { app, clock, mutex, secondsToClose } = await open();
  void new Mutex(app.store, 'other').run(() => pause(clock, 3000));
  void mutex.run(() => pause(clock, 1000).then(app.close));
  expect(await secondsToClose()).toBe(3);
});

it('`close()` stops waiting for a stream append that the engine never answers', async () => {
  const { app, secondsToClose } = await open();
  vi.spyOn(app.streams.engine, 'append').mockReturnValue(new Promise(() => {}));
  app.streams
    .stream('orders')
    .append({ data: 1 })
    .catch(() => {});
  expect(await secondsToClose()).toBe(8);
});

it('a closed app does not start a saga coordinator', async () => {
  const { app, secondsToClose } = await open();
  await secondsToClose();
  expect(() => app.sagas).toThrow(expect.objectContaining({ code: 'closed' }));
});

it('job handlers and lock callbacks share one deadline when the app closes', async () => {
  const { app, clock, mutex, secondsToClose } = await open();
  app.jobs.queue('orders').work(() => pause(clock, 5000));
  void app.jobs.queue('orders').add(1);
  void mutex.run(() => pause(clock, 1e6));
  expect(await secondsToClose()).toBe(9);
});

it('`close()` stops waiting for a saga coordinator that never closes', async () => {
  const { app, secondsToClose } = await open();
  vi.spyOn(app.sagas, 'close').mockReturnValue(new Promise(() => {}));
  expect(await secondsToClose()).toBeLessThan(10);
});
