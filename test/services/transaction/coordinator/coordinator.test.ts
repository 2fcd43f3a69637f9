import { beforeEach, expect, it } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { FinalError, saga, type Step } from '../../../../src/entries/transaction.ts';
import { DeferredCreation } from '../../../../src/services/transaction/coordinator/deferred-creation.ts';
import { dyingStore, Scene } from './scene.ts';

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

/** A saga of two steps with compensations. Pass `credit` to make the second step fail. */
const transfer = (credit: () => unknown = () => scene.logAction('credit')()) =>
  saga('transfer', async (step: Step, amount: number) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    await step('credit', credit, { undo: scene.logAction('undo credit') });
    return amount;
  });

it('another process resumes a saga after a crash without rerunning stored steps', async () => {
  const kind = transfer();
  // Three writes: the creation, then the start and the result of the first step.
  const dying = scene.openDying([kind], 3);
  void dying.run(kind, 't1', 5).catch(() => {});
  await scene.clock.run(100);
  expect(scene.log).toEqual(['debit']);
  const next = scene.open([kind]);
  expect(await scene.settle(next.result('t1'))).toBe(5);
  expect(scene.log).toEqual(['debit', 'credit']);
  await scene.settle(next.close());
});

it('closing a coordinator undoes nothing, and the next coordinator resumes immediately', async () => {
  const hang = ({ signal }: { signal: AbortSignal }) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(new FinalError('given up'))));
  let credit: unknown = hang;
  const kind = saga('transfer', async (step: Step) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    await step('credit', credit as () => unknown, { undo: scene.logAction('undo credit') });
  });
  const first = scene.open([kind]);
  const call = scene.settle(first.run(kind, 't1', null));
  const closed = expect(call).rejects.toMatchObject({ code: 'closed', outcome: 'unknown' });
  await scene.clock.run(100);
  await scene.settle(first.close());
  await closed;
  expect(await scene.store.get('t1')).toMatchObject({ state: 'open', owner: null });
  credit = scene.logAction('credit');
  const stoppedAt = scene.clock.now();
  const second = scene.open([kind]);
  await scene.settle(second.result('t1'));
  expect(scene.clock.now() - stoppedAt).toBeLessThan(1000);
  expect(scene.log).toEqual(['debit', 'credit']);
  await scene.settle(second.close());
});

it('`run` returns the same result to every call with the same transaction id', async () => {
  const kind = transfer();
  const [a, b] = [scene.open([kind]), scene.open([kind])];
  const calls = [a.run(kind, 't1', 5), a.run(kind, 't1', 5), b.run(kind, 't1', 5)];
  expect(await scene.settle(Promise.all(calls))).toEqual([5, 5, 5]);
  expect(await scene.settle(b.run(kind, 't1', 5))).toBe(5);
  expect(scene.log).toEqual(['debit', 'credit']);
  await expect(b.run(kind, 't1', 6)).rejects.toMatchObject({ code: 'id-reused' });
  await scene.settle(Promise.all([a.close(), b.close()]));
});

it('a coordinator runs at most maxRunning transactions at once, and queues the rest', async () => {
  let [running, most] = [0, 0];
  const kind = saga('slow', (step: Step) =>
    step('work', async () => {
      most = Math.max(most, ++running);
      await new Promise<void>((resolve) => scene.clock.after(200, resolve));
      running--;
    }),
  );
  const coordinator = scene.open([kind], { maxRunning: 3 });
  await scene.settle(Promise.all(Array.from({ length: 20 }, (_, i) => coordinator.run(kind, `t${i}`, null))));
  expect(most).toBe(3);
  await scene.settle(coordinator.close());
});

it('a coordinator rejects calls beyond maxWaiting, and calls after close', async () => {
  const kind = transfer(() => new Promise((resolve) => scene.clock.after(200, () => resolve(null))));
  const coordinator = scene.open([kind], { maxWaiting: 1 });
  const first = coordinator.run(kind, 't1', 5);
  await scene.clock.run(0);
  await expect(coordinator.run(kind, 't2', 5)).rejects.toMatchObject({ code: 'overloaded' });
  expect(await scene.store.get('t2')).toBeNull();
  expect(coordinator.status()).toMatchObject({ running: 1, waiting: 1 });
  await scene.settle(first);
  await scene.settle(coordinator.close());
  await expect(coordinator.start(kind, 't3', 5)).rejects.toMatchObject({ code: 'closed' });
});

it('a coordinator reports transactions of unregistered sagas, and leaves them to other coordinators', async () => {
  const kind = transfer();
  await scene.store.create({ id: 'old', name: 'removed', input: '{}', dueInMs: 0 });
  const coordinator = scene.open([kind]);
  await scene.clock.run(120_000);
  expect(coordinator.status().missing).toEqual(['removed']);
  expect(scene.problems).toEqual([expect.stringMatching(/"removed" wait/)]);
  expect(await scene.store.get('old')).toMatchObject({ state: 'open', token: 1 });
  await scene.settle(coordinator.close());
});

it('no other coordinator takes over a transaction while a slow step is running', async () => {
  const kind = transfer(async () => {
    await new Promise<void>((resolve) => scene.clock.after(60_000, resolve));
    scene.logAction('credit')();
  });
  const [a, b] = [scene.open([kind]), scene.open([kind])];
  await scene.settle(a.run(kind, 't1', 5));
  expect(scene.log).toEqual(['debit', 'credit']);
  await scene.settle(Promise.all([a.close(), b.close()]));
});

it('an operator can abort a stuck transaction', async () => {
  const kind = transfer(() => {
    throw new Error('down');
  });
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1', 5))).rejects.toMatchObject({
    code: 'needs-attention',
    message: expect.stringContaining('credit fails: down') as string,
  });
  expect(await coordinator.operator.count()).toMatchObject([{ name: 'transfer', open: 1, stuck: 1 }]);
  await coordinator.operator.abort('t1', 'the bank is closed');
  await expect(scene.settle(coordinator.result('t1'))).rejects.toThrow(
    'transaction t1 was aborted: the bank is closed',
  );
  expect(scene.log).toEqual(['debit', 'undo credit', 'undo debit']);
  await scene.settle(coordinator.close());
});

it('an operator can retry a waiting transaction now, and settle it after a manual undo', async () => {
  const kind = saga('transfer', async (step: Step) => {
    await step('debit', scene.logAction('debit'), {
      undo: () => {
        throw new FinalError('the account is gone');
      },
    });
    throw new FinalError('no');
  });
  const { operator } = scene.open([kind]);
  await scene.store.create({ id: 't1', name: 'transfer', input: '{}', dueInMs: 3_600_000 });
  await operator.retry('t1');
  await expect(operator.settle('t1')).rejects.toMatchObject({ code: 'undecided' });
  await scene.clock.run(3000);
  expect(await operator.list({ stuck: true })).toMatchObject([{ problem: 'undoing debit fails: the account is gone' }]);
  await operator.settle('t1');
  expect(await operator.get('t1')).toMatchObject({ state: 'aborted', problem: null });
  await operator.retry('t1'); // it has ended, so nothing is left to do
  await expect(operator.abort('other')).rejects.toMatchObject({ code: 'unknown-transaction' });
});

it('an aborted saga asks for a manual undo of completed steps that were removed from its code', async () => {
  const before = transfer(() => new Promise(() => {}));
  const dying = scene.openDying([before], 3);
  void dying.run(before, 't1', 5).catch(() => {});
  await scene.clock.run(100);
  const after = saga('transfer', async (step: Step) => {
    await step('check', scene.logAction('check'), { undo: scene.logAction('undo check') });
  });
  const next = scene.open([after]);
  await next.operator.abort('t1');
  await expect(scene.settle(next.result('t1'))).rejects.toThrow(/debit was done.*undo it yourself/);
  await scene.settle(next.close());
});

it('a coordinator continues after a temporary store outage', async () => {
  let isDown = false;
  const { store } = scene;
  const flaky = new Proxy(store, {
    get:
      (target, name: keyof typeof store) =>
      (...given: never[]) => {
        if (isDown) return Promise.reject(new Error('the store is down'));
        return (target[name] as (...all: never[]) => unknown).apply(target, given);
      },
  });
  const kind = transfer(() => {
    isDown = true;
    scene.clock.after(3000, () => (isDown = false));
    return scene.logAction('credit')();
  });
  const coordinator = scene.open([kind], { store: flaky });
  await scene.settle(coordinator.run(kind, 't1', 5));
  expect(scene.log).toEqual(['debit', 'credit']);
  expect(scene.problems).toEqual([expect.stringContaining('the store is down')]);
  await scene.settle(coordinator.close());
});

it.each([
  [{ transactions: [transfer()] } as never, 'transactions'],
  [{ maxRunning: 0 }, 'maxRunning'],
])('a coordinator rejects invalid options', (options, option) => {
  expect(() => scene.open([], options)).toThrow(expect.objectContaining({ code: 'invalid-option', option }));
});

it('`result` rejects with the cause when `recall` cannot determine whether a step ran', async () => {
  let isMissing = true;
  const branch = {
    run: () => sleepInBackground(scene.clock, 60_000),
    recall: () =>
      isMissing ? Promise.reject(new QuorateError('missing-table', 'the table is missing')) : Promise.resolve(null),
  };
  const kind = saga('test', (step: Step) => step('debit', branch), { timeoutMs: 5000 });
  void scene.openDying([kind], 1).start(kind, 't1');
  await scene.clock.run(20_000);
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.result('t1'))).rejects.toThrow(/whether debit was done: the table is missing/);
  isMissing = false;
  await expect(scene.settle(coordinator.result('t1'))).rejects.toMatchObject({ cause: { code: 'time-limit' } });
  await scene.settle(coordinator.close());
});

it('a coordinator keeps renewing its claims while polling a slow store for many awaited transactions', async () => {
  const kind = saga('slow', (step: Step) => step('wait', () => sleepInBackground(scene.clock, 60_000)));
  const get = (id: string) => sleepInBackground(scene.clock, 200).then(() => scene.store.get(id));
  const asking = scene.open([kind], { store: { ...dyingStore(scene.store, Infinity), get } });
  const other = scene.open([kind]);
  const ids = Array.from({ length: 100 }, (_, at) => `t${at}`);
  await scene.settle(Promise.all(ids.map((id) => other.start(kind, id))));
  await scene.settle(Promise.all([...ids, 'own'].map((id) => asking.run(kind, id))));
  expect(await scene.store.get('own')).toMatchObject({ token: 1 });
  await scene.settle(Promise.all([asking.close(), other.close()]));
});

it('a new transaction starts without a poll if a slot becomes free while the transaction is stored', async () => {
  const kind = saga('short', (step: Step) => step('wait', () => sleepInBackground(scene.clock, 10)));
  const store = dyingStore(scene.store, Infinity);
  const create: typeof store.create = async (transaction) => {
    if (transaction.id === 'second') await sleepInBackground(scene.clock, 100);
    return store.create(transaction);
  };
  const coordinator = scene.open([kind], {
    store: { ...store, create },
    maxRunning: 1,
    pollMs: 60_000,
    leaseMs: 600_000,
  });
  await scene.clock.run(1);
  const both = Promise.all(['first', 'second'].map((id) => coordinator.run(kind, id)));
  await scene.clock.run(1000);
  expect(await scene.store.get('second')).toMatchObject({ state: 'committed' });
  await scene.settle(both.then(() => coordinator.close()));
});

it.each([
  [1, true],
  [2, false],
])('when a retried `create` finds the row already stored with token %i, it returns %s', async (token, isOurs) => {
  const transaction = { id: 't1', name: 'transfer', input: '5', owner: 'a', dueInMs: 1000 };
  const store = { createIn: async () => null, create: async () => ({ ...transaction, token }) };
  const [beginning, later] = [
    new DeferredCreation(transaction, store as never),
    new DeferredCreation(transaction, store as never),
  ];
  await beginning.createIn(null as never); // the answer to its COMMIT is lost
  expect([await beginning.create(), await later.create()]).toEqual([isOurs, false]);
});

it('`work` refuses sagas with the same name', () => {
  expect(() => scene.open([transfer(), transfer()])).toThrow(
    expect.objectContaining({ code: 'invalid-option', option: 'sagas' }),
  );
});
