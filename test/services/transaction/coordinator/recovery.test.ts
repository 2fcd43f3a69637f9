import { beforeEach, expect, it, vi } from 'vitest';
import { RequestError } from '../../../../src/entries/host.ts';
import { FinalError, saga, type SagaOptions, type Step } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

/** Regression tests for bugs found in other projects, and cases ported from dtm under their original names. */
let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

const fail = (error: Error) => () => Promise.reject(error);

/** Runs a saga without crashes, and resolves with `'committed'` or the error code. */
async function outcomeOf(run: (step: Step) => unknown, options?: SagaOptions): Promise<string> {
  const kind = saga('test', run, options);
  const coordinator = scene.open([kind]);
  const end = await scene.settle(coordinator.run(kind, 't1', null)).then(
    () => 'committed',
    (error: { readonly code: string }) => error.code,
  );
  await scene.settle(coordinator.close());
  return end;
}

const seat = (confirm: () => unknown = scene.logAction('confirm')) => ({
  run: scene.logAction('reserve'),
  confirm,
  cancel: scene.logAction('cancel'),
});

it('a failed confirm is retried, and nothing is cancelled', async () => {
  const errors = [new FinalError('the seat is gone')];
  const confirm = () => (errors.length > 0 ? fail(errors.shift()!)() : scene.logAction('confirm')());
  const kind = saga('test', (step: Step) => step('seat', seat(confirm)));
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1', null))).rejects.toMatchObject({
    code: 'needs-attention',
    message: expect.stringContaining('confirming seat fails: the seat is gone') as string,
  });
  await expect(coordinator.operator.abort('t1', 'a customer asks')).rejects.toThrow();
  await scene.settle(coordinator.result('t1'));
  expect(scene.log).toEqual(['reserve', 'confirm']);
  await scene.settle(coordinator.close());
});

it.each(['committing', 'committed'])(
  'a coordinator recovers when the store fails while writing the state "%s"',
  async (state) => {
    let failures = 3;
    const update = scene.store.update.bind(scene.store);
    vi.spyOn(scene.store, 'update').mockImplementation((id, token, change) =>
      change.state === state && failures-- > 0 ? fail(new Error('down'))() : update(id, token, change),
    );
    const kind = saga('test', (step: Step) => step('seat', seat()));
    const coordinator = scene.open([kind]);
    await scene.settle(coordinator.run(kind, 't1', null));
    expect([failures < 0, scene.log[0], scene.log.includes('cancel')]).toEqual([true, 'reserve', false]);
    expect(scene.log).toContain('confirm');
    await scene.settle(coordinator.close());
  },
);

it('running a saga again after a crash during its rollback continues the rollback', async () => {
  let isRefused = true;
  const kind = saga('test', async (step: Step) => {
    for (const name of ['first', 'second'])
      await step(name, scene.logAction(name), { undo: scene.logAction(`undo ${name}`) });
    await step('third', () => (isRefused ? fail(new FinalError('no'))() : scene.logAction('third')()));
  });
  // Five writes: the creation, the start of the first step, two results, and the decision to abort.
  const dying = scene.openDying([kind], 5);
  void dying.run(kind, 't1', null).catch(() => {});
  await scene.clock.run(1000);
  expect(await scene.store.get('t1')).toMatchObject({ state: 'aborting' });
  isRefused = false;
  const next = scene.open([kind]);
  await expect(scene.settle(next.run(kind, 't1', null))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(scene.log.slice(-2)).toEqual(['undo second', 'undo first']);
  expect(scene.log).not.toContain('third');
  await scene.settle(next.close());
});

it("an undo's signal is not aborted, even though its transaction timed out", async () => {
  const run = async (step: Step): Promise<void> => {
    await step('first', scene.logAction('first'), {
      undo: (_, { signal }) => scene.logAction(`undo, ${signal.aborted ? 'told' : 'not told'} to give up`)(),
    });
    await step('second', ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject)), {
      undo() {},
    });
  };
  expect(await outcomeOf(run, { timeoutMs: 1000 })).toBe('transaction-aborted');
  expect(scene.log).toEqual(['first', 'undo, not told to give up']);
});

it('same-named parallel steps get their own results after a crash, whichever finished first', async () => {
  const kind = saga('test', async (step: Step) => {
    const book = (ms: number) => async () => {
      await new Promise<void>((resolve) => scene.clock.after(ms, resolve));
      if (ms === 20) throw new RequestError('sold-out', 'no seat is left', { outcome: 'failed' });
      return scene.logAction(`seat after ${ms}`)();
    };
    const seats = await Promise.allSettled([30, 20, 10].map((ms) => step('book', book(ms))));
    const found = seats.map((end) => (end.status === 'fulfilled' ? end.value : (end.reason as RequestError).code));
    return step('print', () => found);
  });
  const dying = scene.openDying([kind], 4);
  void dying.run(kind, 't1', null).catch(() => {});
  await scene.clock.run(1000);
  const next = scene.open([kind]);
  expect(await scene.settle(next.result('t1'))).toEqual(['seat after 30', 'sold-out', 'seat after 10']);
  await scene.settle(next.close());
});

it('a coordinator deletes a backlog of old transactions within a minute, in batches of at most 1000', async () => {
  const { store } = scene;
  const clean = vi.spyOn(store, 'clean');
  for (let i = 0; i < 5000; i++) {
    await store.create({ id: `t${i}`, name: 'test', input: '{}', dueInMs: 0 });
    await store.update(`t${i}`, 1, { state: 'committed', output: '{}' });
  }
  const coordinator = scene.open([saga('test', () => {})], { keepMs: 0 });
  await scene.clock.run(60_000);
  const deleted = clean.mock.settledResults.map(({ value }) => value as number);
  expect([deleted.reduce((sum, count) => sum + count, 0), Math.max(...deleted)]).toEqual([5000, 1000]);
  await scene.settle(coordinator.close());
});

it('a timed-out saga undoes the step being retried but not the next step (dtm: SagaOptionsTimeout)', async () => {
  const run = async (step: Step): Promise<void> => {
    for (const name of ['first', 'second'])
      await step(name, fail(new Error('ongoing')), { undo: scene.logAction(`undo ${name}`) });
  };
  expect(await outcomeOf(run, { timeoutMs: 3000 })).toBe('transaction-aborted');
  expect(scene.log).toEqual(['undo first']);
});

it('a saga undoes parallel steps in reverse order when the second fails (dtm: SagaConRollbackOrder2)', async () => {
  const refused = fail(new FinalError('no', { outcome: 'unknown' }));
  const run = (step: Step): unknown =>
    Promise.all([
      step('first', scene.logAction('first'), { undo: scene.logAction('undo first') }),
      step('second', refused, { undo: scene.logAction('undo second') }),
    ]);
  expect(await outcomeOf(run)).toBe('transaction-aborted');
  expect(scene.log).toEqual(['first', 'undo second', 'undo first']);
});

it('a saga aborts without running a branch if the timeout expires before the first (dtm: XaTimeout)', async () => {
  await scene.store.create({ id: 't1', name: 'test', input: '{}', dueInMs: 0 });
  await scene.clock.run(35_000);
  // Like a database branch, it can report that it never ran.
  const branch = { ...seat(), recall: () => Promise.resolve(null) };
  const kind = saga('test', (step: Step) => step('first', branch), { timeoutMs: 35_000 });
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.result('t1'))).rejects.toMatchObject({ cause: { code: 'time-limit' } });
  expect([scene.log, (await scene.store.get('t1'))!.steps]).toEqual([[], []]);
  await scene.settle(coordinator.close());
});

it('a saga runs a step once even if the next step is retried many times (dtm: WorkflowResumeSkip)', async () => {
  let left = 5;
  const run = async (step: Step): Promise<void> => {
    await step('first', scene.logAction('first'));
    await step('second', () => (left-- > 0 ? fail(new Error('ongoing'))() : scene.logAction('second')()));
  };
  expect(await outcomeOf(run)).toBe('committed');
  expect(scene.log).toEqual(['first', 'second']);
});
