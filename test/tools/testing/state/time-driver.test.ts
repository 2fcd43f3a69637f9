import { expect, it } from 'vitest';
import { TimeDriver } from '../../../../src/tools/testing/state/time-driver.ts';
import { Timeline } from '../../../../src/tools/testing/state/timeline.ts';

function setUp() {
  const timeline = new Timeline(0, 1000);
  return { clock: timeline.clock, driver: new TimeDriver(timeline), never: new Promise<never>(() => {}) };
}

it('the time driver rejects a pending call when no timers remain, without advancing the clock', async () => {
  const { clock, driver, never } = setUp();
  await expect(driver.call(never)).rejects.toMatchObject({ code: 'timeout' });
  expect(clock.now()).toBe(0);
});

it('`run` times out at `timeoutMs`, excluding time spent in `advance`', async () => {
  const { clock, driver, never } = setUp();
  const run = driver.run(() => driver.advance(500).then(() => never), { timeoutMs: 70 });
  await expect(run).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
  expect(clock.now()).toBe(570);
});

it('the time driver resolves each overlapping `advance` call at its own target time', async () => {
  const { clock, driver } = setUp();
  expect(await Promise.all([30, 10, 20].map((ms) => driver.advance(ms).then(() => clock.now())))).toEqual([30, 10, 20]);
});

it("the time driver's `follow` advances the clock until the given promise settles", async () => {
  const { clock, driver } = setUp();
  await driver.follow(new Promise<void>((resolve) => clock.after(7, resolve)));
  expect(clock.now()).toBe(7);
});

it('closing the time driver rejects all pending calls', async () => {
  const { driver, never } = setUp();
  const ended = Promise.allSettled([driver.call(never), driver.run(never), driver.advance(5)]);
  driver.close();
  expect(await ended).toMatchObject(Array(3).fill({ reason: { code: 'closed' } }));
});

it('a halted time driver advances the clock for neither earlier nor later calls', async () => {
  const { clock, driver, never } = setUp();
  void driver.advance(5);
  driver.halt();
  void driver.advance(7);
  void driver.follow(never);
  const other = setUp().driver;
  for (let turn = 0; turn < 5; turn++) await other.advance(1); // lets the event loop turn
  expect(clock.now()).toBe(0);
});

it('the time driver does not advance the clock until the work given to `pauseUntil` has ended', async () => {
  const { clock, driver } = setUp();
  let end = (): void => {};
  driver.pauseUntil(new Promise<void>((resolve) => (end = resolve)));
  const advancing = driver.advance(5);
  const other = setUp().driver;
  for (let turn = 0; turn < 5; turn++) await other.advance(1); // lets the event loop turn
  expect(clock.now()).toBe(0);
  end();
  await advancing;
});
