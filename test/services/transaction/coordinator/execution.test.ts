import { beforeEach, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { RequestError } from '../../../../src/entries/host.ts';
import { FinalError, saga, type Step, type TransactionStore } from '../../../../src/entries/transaction.ts';
import { dyingStore, Scene } from './scene.ts';

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

const requestError = (code: string, outcome: 'failed' | 'unknown' = 'failed') =>
  new RequestError(code, code, { outcome });
const wrapped = (cause: unknown) => new Error('Failed query: UPDATE accounts', { cause });
const checkViolation = Object.assign(new Error('violates check constraint'), { code: '23514' });
const unavailable = (cause: unknown) => new QuorateError('database-unavailable', 'no database', { cause });
const storeWith = (methods: Partial<TransactionStore>) => ({ ...dyingStore(scene.store, Infinity), ...methods });
const never = () => new Promise<never>(() => {});

/** Returns the result, or the error message, of a saga whose step throws `error` once. */
async function outcomeAfter(error: unknown): Promise<unknown> {
  const work = vi.fn().mockRejectedValueOnce(error).mockResolvedValue('done');
  const kind = saga('test', (step: Step) => step('pay', work));
  await using coordinator = scene.open([kind]);
  return await scene.settle(coordinator.run(kind, 't1')).catch(String);
}

it.each<[string, unknown]>([
  ...['not-leader', 'transferring', 'no-node', 'overloaded', 'closed', 'unauthenticated', 'journal-full'].map(
    (code): [string, unknown] => [`the answer ${code}`, requestError(code)],
  ),
  ['an error with an unknown outcome', requestError('sold-out', 'unknown')],
  ['an unclassified error code', new QuorateError('mine', 'mine')],
  ['a wrapped deadlock', wrapped(Object.assign(new Error('deadlock'), { code: '40P01' }))],
  ['a database outage', unavailable(new Error('refused'))],
  ['a thrown value that is not an Error', null],
])('a saga retries a step after %s', async (_, error) => {
  expect(await outcomeAfter(error)).toBe('done');
});

it.each<[string, unknown]>([
  ['sold-out', requestError('sold-out')],
  ['conflict', requestError('conflict')],
  ['invalid-input', requestError('invalid-input')],
  ['UPDATE accounts: violates check constraint', wrapped(checkViolation)],
  ['UPDATE accounts: sold-out', wrapped(requestError('sold-out'))],
])('a saga aborts when a step fails with "%s"', async (words, error) => {
  expect(await outcomeAfter(error)).toMatch(new RegExp(`was aborted: step pay failed: .*${words}$`));
});

it.each<[string, unknown]>([
  ['a missing database', unavailable(Object.assign(new Error('no such database'), { code: '3D000' }))],
  ['a missing column', wrapped(Object.assign(new Error('no such column'), { errno: 1054, sqlState: '42S22' }))],
  ['a syntax error', Object.assign(new Error('syntax error'), { code: '42601' })],
  ["SQLite's syntax error", Object.assign(new Error('syntax error'), { code: 'ERR_SQLITE_ERROR', errcode: 1 })],
  ['an invalid option', new QuorateError('invalid-option', 'no')],
])('a saga pauses when a step fails with %s', async (_, error) => {
  expect(await outcomeAfter(error)).toMatch(/needs attention: pay fails: /);
});

it('a coordinator refuses a step with a misspelled `undo` option before it runs', async () => {
  const pay = vi.fn();
  const kind = saga('test', (step: Step) => step('pay', pay, { undoo: () => {} } as object));
  await using coordinator = scene.open([kind]);
  await expect(coordinator.run(kind, 't1')).rejects.toThrow('undoo is not an option of step; did you mean undo?');
  expect(pay).not.toHaveBeenCalled();
});

it('a coordinator refuses an input whose contents JSON would lose', async () => {
  const kind = saga('test', (_: Step, prices: unknown) => prices);
  await using coordinator = scene.open([kind]);
  await expect(coordinator.run(kind, 't1', new Map([['tea', 3]]))).rejects.toMatchObject({ code: 'not-encodable' });
});

it('a step that returns a `FinalError` aborts its saga', async () => {
  const kind = saga('test', (step: Step) => step('pay', () => new FinalError('declined')));
  await using coordinator = scene.open([kind]);
  await expect(coordinator.run(kind, 't1')).rejects.toThrow('declined');
});

it("a saga is flagged as needing attention if the store rejects a step's result", async () => {
  const refusal = Object.assign(new Error('no equivalent in encoding "LATIN1"'), { code: '22P05' });
  const store = storeWith({
    update: (id, token, change) =>
      change.steps?.some(({ value }) => value.includes('€'))
        ? Promise.reject(refusal)
        : scene.store.update(id, token, change),
  });
  const kind = saga('test', (step: Step) => step('pay', scene.logAction('5 €')));
  await using coordinator = scene.open([kind], { store });
  await expect(scene.settle(coordinator.run(kind, 't1'))).rejects.toThrow(/needs attention.*LATIN1/);
  await scene.clock.run(20_000);
  expect([scene.log.length, scene.problems.length]).toEqual([1, 1]);
  expect(await coordinator.operator.list({ stuck: true })).toMatchObject([{ id: 't1', owner: null }]);
});

it('a coordinator reports a write that keeps failing while other store calls succeed', async () => {
  const update = vi.fn(() => Promise.reject(new Error('the disk is full')));
  const kind = saga('test', (step: Step) => step('pay', () => 1));
  await scene.open([kind], { store: storeWith({ update }) }).start(kind, 't1');
  await scene.clock.run(12_000);
  expect(scene.problems).toEqual(['the progress of transaction t1 was not stored: the disk is full']);
  expect(update.mock.calls.length).toBeLessThan(30);
});

it("a coordinator honours a call's abort signal while the store is unresponsive", async () => {
  const kind = saga('test', () => 1);
  await using coordinator = scene.open([kind], { store: storeWith({ create: never, get: never }) });
  const [controller, reason] = [new AbortController(), new Error('given up')];
  const { signal } = controller;
  const run = () => coordinator.run(kind, 't1', null, { signal });
  const calls = Promise.allSettled([run(), run(), coordinator.result('t1', { signal })]);
  controller.abort(reason);
  expect(await calls).toEqual(Array(3).fill({ status: 'rejected', reason }));
});

it('a coordinator frees the waiting slot of an aborted call, and keeps running its transaction', async () => {
  const kind = saga('test', (step: Step) => step('wait', () => sleepInBackground(scene.clock, 500).then(() => 5)));
  await using coordinator = scene.open([kind], { maxWaiting: 1 });
  const controller = new AbortController();
  scene.clock.after(100, () => controller.abort(new Error('given up')));
  await expect(scene.settle(coordinator.run(kind, 't1', null, { signal: controller.signal }))).rejects.toThrow('given');
  expect(await scene.settle(coordinator.result('t1'))).toBe(5);
});

it('`close` rejects calls that are waiting for the store', async () => {
  const slowly = () => sleepInBackground(scene.clock, 100);
  const store = storeWith({
    create: (transaction) => slowly().then(() => scene.store.create(transaction)),
    get: (id) => slowly().then(() => scene.store.get(id)),
  });
  const kind = saga('test', (step: Step) => step('pay', scene.logAction('pay')));
  const coordinator = scene.open([kind], { store });
  await scene.store.create({ id: 't2', name: 'other', input: '{}', dueInMs: 0 });
  const calls = Promise.allSettled([coordinator.run(kind, 't1'), coordinator.result('t2')]);
  await scene.settle(coordinator.close());
  expect(await scene.settle(calls, 1000)).toMatchObject(
    Array(2).fill({ reason: { code: 'closed', outcome: 'unknown' } }),
  );
  await expect(coordinator.result('t1')).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
});

it('`result` rejects an unknown transaction id, and `run` rejects an invalid step', async () => {
  const kind = saga('test', (step: Step) => step('pay', {} as never));
  await using coordinator = scene.open([kind]);
  await expect(coordinator.result('t1')).rejects.toMatchObject({ code: 'unknown-transaction' });
  await expect(coordinator.run(kind, 't1')).rejects.toMatchObject({ cause: { code: 'invalid-option' } });
});

it('a saga resumed after a crash sees the same step results and error details', async () => {
  const kind = saga('test', async (step: Step) => {
    const refusal = new RequestError('sold-out', 'no', { details: { left: 0 } });
    const details = await step('book', () => Promise.reject(refusal)).catch((error: RequestError) => error.details);
    const results = [];
    for (let i = 0; i < 12; i++) results.push(await step('count', () => scene.log.push('count')));
    return [details, results];
  });
  void scene.openDying([kind], 14).start(kind, 't1');
  await scene.clock.run(100);
  await using next = scene.open([kind]);
  expect(await scene.settle(next.result('t1'))).toEqual([{ left: 0 }, Array.from({ length: 12 }, (_, i) => i + 1)]);
});

it('a saga resumed after its timeout still finishes a pivot step that may have run', async () => {
  const kind = saga(
    'test',
    async (step: Step) => {
      await step('hotel', scene.logAction('hotel'), { undo: scene.logAction('undo hotel') });
      await step('pay', scene.logAction('pay'), { pivot: true });
    },
    { timeoutMs: 5000 },
  );
  void scene.open([kind], { store: dyingStore(scene.store, 3, true) }).start(kind, 't1');
  await scene.clock.run(20_000);
  await using next = scene.open([kind]);
  await scene.settle(next.result('t1'));
  expect(scene.log).toEqual(['hotel', 'pay', 'pay']);
});

it('a saga needs attention instead of aborting when the outcome of a pivot step is unknown', async () => {
  const lost = new FinalError('no answer', { outcome: 'unknown' });
  const kind = saga('test', (step: Step) => step('pay', () => Promise.reject(lost), { pivot: true }), {
    attentionAfter: 1,
  });
  await using coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1'))).rejects.toThrow(
    /needs attention.*the step may have happened/,
  );
});

it('after close, the next coordinator runs the remaining undos and repeats none', async () => {
  const kind = saga('test', async (step: Step) => {
    for (const name of ['a', 'b'])
      await step(name, () => 1, {
        undo: () => sleepInBackground(scene.clock, 500).then(scene.logAction(`undo ${name}`)),
      });
    throw new FinalError('no');
  });
  const first = scene.open([kind]);
  await first.start(kind, 't1');
  await scene.settle(sleepInBackground(scene.clock, 300));
  await scene.settle(first.close());
  expect([scene.log, await scene.store.get('t1')]).toMatchObject([['undo b'], { state: 'aborting' }]);
  await using next = scene.open([kind]);
  await expect(scene.settle(next.result('t1'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(scene.log).toEqual(['undo b', 'undo a']);
});

it('an aborting saga retries `recall` until it learns whether a step needs undoing', async () => {
  const recall = vi.fn().mockRejectedValue(new Error('down'));
  const branch = { run: never, recall, cancel: scene.logAction('cancel') };
  const kind = saga('test', (step: Step) => step('pay', branch));
  await scene.store.create({ id: 't1', name: 'test', input: '{}', state: 'aborting', dueInMs: 0 });
  const update = vi.spyOn(scene.store, 'suspend');
  await using coordinator = scene.open([kind]);
  while (update.mock.calls.length === 0) await scene.clock.run(10);
  expect([recall.mock.calls.length, scene.log]).toEqual([3, []]);
  recall.mockResolvedValue([5]);
  await expect(scene.settle(coordinator.result('t1'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(scene.log).toEqual(['cancel']);
});

it("an operator's `settle` and `abort` calls never overwrite a stored decision", async () => {
  const { operator } = scene.open([]);
  await scene.store.create({ id: 'yes', name: 'other', input: '{}', state: 'committing', dueInMs: 0 });
  for (let i = 0; i < 2; i++) await operator.settle('yes');
  expect(await operator.get('yes')).toMatchObject({ state: 'committed' });
  await expect(operator.abort('yes')).rejects.toMatchObject({ code: 'decided' });
  await scene.store.create({ id: 'no', name: 'other', input: '{}', dueInMs: 0 });
  for (const reason of ['first', 'second']) await operator.abort('no', reason);
  expect((await operator.get('no'))!.output).toContain('first');
  vi.spyOn(scene.store, 'update').mockResolvedValue(false);
  await expect(operator.settle('no')).rejects.toMatchObject({ code: 'conflict' });
});

it('a coordinator rejects an id used by another saga, even with the same input', async () => {
  const [pay, refund] = [saga('pay', () => 'paid'), saga('refund', () => 'refunded')];
  await using coordinator = scene.open([pay, refund]);
  await scene.settle(coordinator.run(pay, 't1', 5));
  await expect(scene.settle(coordinator.run(refund, 't1', 5))).rejects.toMatchObject({ code: 'id-reused' });
});

it('a saga undoes a step that fails permanently after a crash, since an earlier attempt may have run', async () => {
  let calls = 0;
  const pay = () => (calls++ === 0 ? new Promise<never>(() => {}) : Promise.reject(new FinalError('no')));
  const kind = saga('test', (step: Step) => step('pay', pay, { undo: scene.logAction('undo pay') }));
  void scene.open([kind], { store: dyingStore(scene.store, 2, true) }).start(kind, 't1');
  await scene.clock.run(100);
  await using next = scene.open([kind], { pollMs: 2500 });
  await expect(scene.settle(next.result('t1'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect([calls, scene.log]).toEqual([2, ['undo pay']]);
});

it('after a crash, a saga undoes a step whose stored failure has an unknown outcome', async () => {
  const pay = () => Promise.reject(new FinalError('no', { outcome: 'unknown' }));
  const kind = saga('test', (step: Step) => step('pay', pay, { undo: scene.logAction('undo pay') }));
  void scene.openDying([kind], 3).start(kind, 't1');
  await scene.clock.run(100);
  await using next = scene.open([kind]);
  await expect(scene.settle(next.result('t1'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(scene.log).toEqual(['undo pay']);
});

it('a saga resets the attempt count for a step after the previous step has backed off', async () => {
  const failingOnce = (name: string) => () => {
    const isFirst = !scene.log.includes(name);
    scene.log.push(name);
    if (isFirst) throw new Error('away');
  };
  const both = async (step: Step): Promise<void> => {
    await step('a', failingOnce('a'));
    await step('b', failingOnce('b'), { maxAttempts: 2 });
  };
  const kind = saga('test', both, { firstPauseMs: 2100, maxPauseMs: 2100 });
  await using coordinator = scene.open([kind]);
  await scene.settle(coordinator.run(kind, 't1', undefined));
  expect(scene.log).toEqual(['a', 'a', 'b', 'b']);
});

it('a saga does not confirm a failed branch whose error the saga caught', async () => {
  const run = () => Promise.reject(new FinalError('no', { outcome: 'unknown' }));
  const kind = saga('test', (step: Step) =>
    step('seat', { run, confirm: scene.logAction('confirm') }).catch(() => 'none'),
  );
  await using coordinator = scene.open([kind]);
  expect([await scene.settle(coordinator.run(kind, 't1', undefined)), scene.log]).toEqual(['none', []]);
});

it('`operator.retry` does not take a running transaction away from its owner', async () => {
  await scene.store.create({ id: 't1', name: 'test', input: '{}', owner: 'other', dueInMs: 5000 });
  await using coordinator = scene.open([]);
  await coordinator.operator.retry('t1');
  expect(await scene.store.get('t1')).toMatchObject({ owner: 'other', dueInMs: 5000 });
});

it('a saga retries a step that returns an HTTP 425 response', async () => {
  const statuses = [425, 200];
  const answer = () => ({ ok: statuses[0] === 200, status: statuses.shift(), headers: new Map() });
  const kind = saga('test', (step: Step) => step('pay', answer));
  await using coordinator = scene.open([kind]);
  expect(await scene.settle(coordinator.run(kind, 't1', undefined))).toMatchObject({ status: 200 });
});

it('a saga needs attention at once if one undo fails permanently and another fails temporarily', async () => {
  const kind = saga('test', async (step: Step) => {
    await step('a', () => 1, { undo: () => Promise.reject(new Error('away')) });
    await step('b', () => 1, { undo: () => Promise.reject(new FinalError('no')) });
    throw new FinalError('abort');
  });
  await using coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1', undefined))).rejects.toMatchObject({ code: 'needs-attention' });
  expect(await scene.store.get('t1')).toMatchObject({ attempts: 1 });
});
