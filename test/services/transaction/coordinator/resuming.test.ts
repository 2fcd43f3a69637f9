import { beforeEach, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { FinalError, saga, type AnySaga, type SagaOptions, type Step } from '../../../../src/entries/transaction.ts';
import { readDecision } from '../../../../src/services/transaction/decision.ts';
import { dyingStore, Scene } from './scene.ts';

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

const LONG_BACKOFF = { firstPauseMs: 2100, maxPauseMs: 2100 };
const failTemporarily = () => Promise.reject(new Error('away'));
const never = () => new Promise<never>(() => {});
const codeOf = (call: Promise<unknown>) => scene.settle(call).catch((error: { readonly code: string }) => error.code);

function outcomeOf(run: (step: Step) => unknown, options: SagaOptions = LONG_BACKOFF): Promise<unknown> {
  const kind: AnySaga = saga('test', run, options);
  return codeOf(scene.open([kind]).run(kind, 't1', null));
}

it.each([
  [[402], 'transaction-aborted'],
  [[429, 402], 'transaction-aborted'],
  [[504, 402], 'needs-attention'],
])('a saga whose pivot step receives the HTTP statuses %j ends with %s', async (statuses, end) => {
  const pay = () => new Response(null, { status: statuses.shift()! });
  expect(await outcomeOf((step) => step('pay', pay, { pivot: true }))).toBe(end);
});

it.each([
  [2000, 'done'],
  [60_000, 'needs-attention'],
])('if the last step has no undo and takes %i ms, a saga with a 1 s timeout ends with %s', async (ms, end) => {
  const run = async (step: Step) => {
    await step('debit', () => null, { undo() {} });
    return step('credit', () => sleepInBackground(scene.clock, ms).then(() => 'done'));
  };
  expect(await outcomeOf(run, { timeoutMs: 1000 })).toBe(end);
});

it('`maxAttempts` applies across backoffs to a step that follows a branch with `recall`', async () => {
  const ship = vi.fn(failTemporarily);
  await outcomeOf(async (step) => {
    await step('debit', { run: () => 1, recall: () => Promise.resolve([1]) } as never);
    await step('ship', ship, { maxAttempts: 4 });
  });
  expect(ship).toHaveBeenCalledTimes(4);
});

it.each([
  [true, 'motel'],
  [false, 'needs-attention'],
])('a saga resumed after a custom error (class listed in `errors`: %s) ends with %s', async (isListed, end) => {
  class SoldOut extends FinalError {}
  const trip = (taxi: () => unknown) => async (step: Step) => {
    const room = await step('hotel', () => Promise.reject(new SoldOut('no'))).catch((error: unknown) =>
      error instanceof SoldOut ? step('motel', () => 'motel') : 'none',
    );
    await step('taxi', taxi);
    return room;
  };
  const before = saga('test', trip(never));
  await scene.open([before], { store: dyingStore(scene.store, 4, true) }).start(before, 't1');
  await scene.clock.run(3000);
  const after = saga('test', trip(Date.now), { errors: isListed ? { SoldOut } : {} });
  expect(await codeOf(scene.open([after]).result('t1'))).toBe(end);
});

it('a stalled coordinator reports its expired lease, then reclaims and finishes the transaction', async () => {
  const store = dyingStore(scene.store, Infinity);
  let stallMs = 0;
  const claim: typeof store.claim = async (options) => {
    if (stallMs > 0) await sleepInBackground(scene.clock, stallMs);
    stallMs = 0;
    return store.claim(options);
  };
  const renew: typeof store.renew = async (...given) => (stallMs > 0 ? undefined : store.renew(...given));
  const render = vi.fn(() => sleepInBackground(scene.clock, 7000));
  const kind = saga('test', (step: Step) => step('render', render));
  const call = scene.open([kind], { store: { ...store, claim, renew }, leaseMs: 2000 }).run(kind, 't1');
  stallMs = 3500;
  await scene.settle(call, 60_000);
  expect([render.mock.calls.length, scene.problems]).toEqual([2, [expect.stringContaining('was not renewed')]]);
});

it('`readDecision` returns `abort` for a failed step of a committed transaction', async () => {
  await outcomeOf((step) => step('wallet', failTemporarily, { maxAttempts: 1 }).catch(() => step('card', () => 1)));
  const decisions = ['wallet', 'card'].map((branch) => readDecision(scene.store, 't1', branch));
  expect(await Promise.all(decisions)).toEqual(['abort', 'commit']);
});

it('`readDecision` returns `open` for a step that is still running after the pivot', async () => {
  const kind = saga('test', (step) => step('pay', () => 1, { pivot: true }).then(() => step('ship', never)));
  await scene.open([kind]).start(kind, 't1');
  await scene.clock.run(100);
  const decisions = ['pay', 'ship'].map((branch) => readDecision(scene.store, 't1', branch));
  expect(await Promise.all(decisions)).toEqual(['commit', 'open']);
});

it("a saga in the `transactions` option is not rerun at startup if a step's only attempt throws a TypeError", async () => {
  const pay = vi.fn(() => Promise.reject(new TypeError('receipt is undefined')));
  const kind = saga('test', (step) => step('pay', pay, { maxAttempts: 1, undo() {} }));
  await scene.open([]).start(kind, 't1');
  scene.open([kind]);
  await scene.clock.run(5000);
  expect([(await scene.store.get('t1'))!.state, pay.mock.calls.length]).toEqual(['aborted', 1]);
});
