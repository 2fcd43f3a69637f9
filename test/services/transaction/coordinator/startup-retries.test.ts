import { expect, it } from 'vitest';
import { saga, type SagaOptions } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

/** Resumes a saga that is `ageMs` old, whose step throws a TypeError. Returns the seconds between its two attempts. */
async function secondsBetweenAttempts(isListed: boolean, ageMs: number, options: SagaOptions = {}): Promise<number> {
  const scene = new Scene();
  const times: number[] = [];
  const pay = (): never => {
    times.push(scene.clock.now());
    throw new TypeError('bank is undefined');
  };
  const order = saga('order', (step) => step('pay', pay, { maxAttempts: 2 }), options);
  await scene.open([]).start(order, 'o1');
  await scene.clock.run(ageMs);
  if (isListed) scene.open([order]);
  else scene.open([]).work([order]);
  await scene.clock.run(320_000);
  return (times[1]! - times[0]!) / 1000;
}

it("a saga in the `transactions` option makes a step's last attempt five minutes after the coordinator opened", async () => {
  expect(await secondsBetweenAttempts(true, 60_000)).toBeCloseTo(300, -1);
});

it("a saga in the `transactions` option makes a step's last attempt halfway to the saga's timeout", async () => {
  expect(await secondsBetweenAttempts(true, 60_000, { timeoutMs: 100_000 })).toBeCloseTo(20, -1);
});

it('a saga that is passed to `work` retries a TypeError after the usual backoff', async () => {
  expect(await secondsBetweenAttempts(false, 60_000)).toBeLessThan(0.5);
});
