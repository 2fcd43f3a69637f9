import { beforeEach, describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { ClosedError, QuorateError } from '../../../../src/entries/core.ts';
import { BranchFence, FinalError, inDatabase, saga, type Step } from '../../../../src/entries/transaction.ts';
import { asBuiltIn, callOf } from '../../../../src/services/transaction/branch.ts';
import { DeferredCreation } from '../../../../src/services/transaction/coordinator/deferred-creation.ts';
import { History } from '../../../../src/services/transaction/coordinator/history.ts';
import {
  ClaimLostError,
  SagaLedger,
  NotCommittedError,
} from '../../../../src/services/transaction/coordinator/ledger.ts';
import { checkCoordinatorOptions } from '../../../../src/services/transaction/coordinator/options.ts';
import { SagaRun } from '../../../../src/services/transaction/coordinator/run.ts';
import { readDecision } from '../../../../src/services/transaction/decision.ts';
import type { TransactionHistory } from '../../../../src/services/transaction/store/store.ts';
import { scriptedDatabase, type SqlResponses } from '../scripted-database.ts';
import { dyingStore, Scene } from './scene.ts';

const NEW: TransactionHistory = {
  id: 't',
  name: 'order',
  state: 'open',
  token: 1,
  owner: 'me',
  input: '{}',
  output: null,
  attempts: 0,
  problem: null,
  ageMs: 0,
  dueInMs: 0,
  steps: [],
};
const LIMIT_MS = 1000;
const overdue = { ageMs: LIMIT_MS };
const committed = { state: 'committed' };
const aborted = { state: 'aborted' };
const stuck = (words: string) => ({ type: 'waits', problem: expect.stringContaining(words) });
const commitUnknown = new QuorateError('commit-unknown', 'cut', { outcome: 'unknown' });
const refuse = () => Promise.reject(new FinalError('no'));
const after = (ms: number) => () => sleepInBackground(scene.clock, ms);

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

/** Builds the history of a transaction on its second claim, with the given step records. */
function resumed(records: Record<string, object>, more: Partial<TransactionHistory> = {}): TransactionHistory {
  const steps = Object.entries(records).map(([name, value]) => ({ name, value: JSON.stringify(value) }));
  return { ...NEW, token: 2, steps, ...more };
}

/** Creates a mock store that accepts every write, on a database with scripted responses. */
function open(answers: SqlResponses = {}) {
  const { database, query } = scriptedDatabase('postgres', answers);
  const update = vi.fn().mockResolvedValue(true);
  const store = {
    ...dyingStore(scene.store, Infinity),
    database,
    create: vi.fn().mockResolvedValue(null),
    createIn: vi.fn().mockResolvedValue(null),
    update,
    suspend: (id: string, token: number, change: object) => update(id, token, change) as Promise<boolean>,
    updateIn: vi.fn().mockResolvedValue(true),
    updateUnforced: vi.fn().mockResolvedValue(true),
  };
  const onProblem = ({ message }: { readonly message: string }) => void scene.problems.push(message);
  const settings = checkCoordinatorOptions({
    store,
    clock: scene.clock,
    random: () => 0.5,
    onProblem,
  });
  const run = async (history: TransactionHistory, steps: (step: Step) => unknown) => {
    const end = new SagaRun(saga('order', steps, { timeoutMs: LIMIT_MS }), history, settings, null).run();
    return scene.settle(end);
  };
  return { store, query, settings, run };
}

describe('a first run', () => {
  it('does not retry a step when `isFinal` returns true for its error', async () => {
    const pay = vi.fn().mockRejectedValueOnce('busy').mockRejectedValue('declined');
    expect(
      await open().run(NEW, (step) => step('pay', pay, { isFinal: (error) => error === 'declined' })),
    ).toMatchObject(aborted);
    expect(pay).toHaveBeenCalledTimes(2);
  });

  it.each([
    [commitUnknown, stuck('may have happened')],
    [new ClosedError('the client', { outcome: 'unknown' }), stuck('may have happened')],
    [new Error('broken'), aborted],
  ])('needs attention only if a step without an undo has an unknown outcome: %s', async (error, end) => {
    const transfer = async (step: Step) => {
      await step('debit', () => 1, { undo() {} });
      await step('credit', () => Promise.reject(error), { maxAttempts: 1 });
    };
    expect(await open().run(NEW, transfer)).toMatchObject(end);
  });

  it.each([
    [null, committed],
    [[1], stuck('has no undo')],
  ])('calls `recall` on a failed pivot before committing: %j', async (found, end) => {
    const pay = { run: () => Promise.reject(commitUnknown), recall: async () => found };
    expect(
      await open().run(NEW, (step) => step('pay', pay, { pivot: true, maxAttempts: 1 }).catch(() => 0)),
    ).toMatchObject(end);
  });

  it('waits for a pivot step beyond the timeout, and then continues', async () => {
    const order = (step: Step) =>
      step('pay', after(9000), { pivot: true }).then(() => step('ship', scene.logAction('ship')));
    expect([await open().run(NEW, order), scene.log]).toMatchObject([committed, ['ship']]);
  });

  it('starts no step after the run has ended', async () => {
    await open().run(NEW, (step) => void after(10)().then(() => step('late', scene.logAction('late'))));
    await scene.clock.run(100);
    expect(scene.log).toEqual([]);
  });

  it('undoes a step whose COMMIT had an unknown outcome, even if the retry definitely failed', async () => {
    const { store, run } = open();
    const debit = {
      run: () => Promise.reject(new QuorateError('unavailable', 'away')),
      cancel: scene.logAction('undo'),
    };
    asBuiltIn(debit, 'inDatabase', {
      fence: new BranchFence(store.database),
      run: () => Promise.reject(commitUnknown),
    });
    expect([await run(NEW, (step) => step('debit', debit, { maxAttempts: 1 })), scene.log]).toMatchObject([
      aborted,
      ['undo'],
    ]);
  });

  it('returns results to parallel steps only after COMMIT', async () => {
    const { store, query, run } = open();
    const debit = { run: refuse };
    asBuiltIn(debit, 'inDatabase', {
      fence: new BranchFence(store.database),
      async run(_, end) {
        await after(200)();
        await end(query, 1);
        scene.log.push('commit');
      },
    });
    await run(NEW, (step) =>
      Promise.all([step('debit', debit).then(scene.logAction('result')), step('slow', after(600))]),
    );
    expect(scene.log).toEqual(['commit', 'result']);
  });

  it('pauses if the option isFinal throws', async () => {
    const isFinal = () => {
      throw new TypeError('broken');
    };
    expect(
      await open().run(NEW, (step) => step('pay', () => Promise.reject(new Error('away')), { isFinal })),
    ).toMatchObject(stuck('broken'));
  });
});

describe('a resumed run', () => {
  const begun = { '~begin pay': { claim: 1, duties: [] } };

  it.each([
    [3, 2, committed],
    [4, 2, aborted],
    [10, 99, committed],
    [11, 99, stuck('10 claims')],
  ])('counts crashes as attempts (claim %i, maxAttempts %i)', async (token, maxAttempts, end) => {
    expect(await open().run(resumed(begun, { token }), (step) => step('pay', () => 1, { maxAttempts }))).toMatchObject(
      end,
    );
  });

  it('reports `lostClaims` as 0 once the transaction has been claimed more than 100 times', () => {
    expect([100, 101].map((token) => new History(resumed(begun, { token })).lostClaims)).toEqual([99, 0]);
  });

  it('commits after the timeout if all steps are done', async () => {
    const history = resumed({ pay: { value: 7 } }, overdue);
    expect(await open().run(history, (step) => step('pay', refuse))).toMatchObject({
      ...committed,
      output: '{"value":7}',
    });
  });

  it.each([
    ['may have begun without a record', {}, committed],
    [
      'was refused',
      {
        '~begin pay': { claim: 1, duties: ['pivot'] },
        '~pause 1': { attempts: 1, steps: [['pay', { attempts: 1, effect: 'refused' }]] },
      },
      aborted,
    ],
  ])('after the timeout, retries a pivot only if it is in doubt: the pivot %s', async (_, records, end) => {
    expect(await open().run(resumed(records, overdue), (step) => step('pay', () => 1, { pivot: true }))).toMatchObject(
      end,
    );
  });

  it('keeps the result that was stored with the decision', async () => {
    const output = '{"value":7}';
    expect(await open().run(resumed({}, { state: 'committing', output }), () => 8)).toMatchObject({ output });
  });

  it.each([
    [true, ['undo']],
    [false, []],
  ])('reads a failure record from an older version with hadEffect: %s', async (hadEffect, log) => {
    const history = resumed({ pay: { error: { code: 'final', message: 'declined' }, hadEffect } });
    const end = await open().run(history, (step) => step('pay', () => 1, { undo: scene.logAction('undo') }));
    expect([end, scene.log]).toMatchObject([{ ...aborted, output: expect.stringContaining('declined') }, log]);
  });

  it.each<[string, Record<string, object>, SqlResponses]>([
    ['was stored by an older version', { pay: {} }, {}],
    ['is recorded only in the fence', {}, { quorate_fence: [{ branch: 'pay', operation: 'run' }] }],
  ])('needs attention instead of aborting if the code no longer has a step that %s', async (_, records, answers) => {
    expect(await open(answers).run(resumed(records), refuse)).toMatchObject(stuck('pay was done'));
  });

  it.each([
    [new Error('away'), 'waits'],
    [new FinalError('forbidden'), 'ended'],
  ])("when reading the fence throws %s, the run's result is `%s`", async (error, type) => {
    expect(await open({ quorate_fence: error }).run(resumed({}), refuse)).toMatchObject({ type });
  });

  it('replays the saga before finishing an abort, since later steps may have run unrecorded', async () => {
    const pay = { run: after(2 * LIMIT_MS + 9000), recall: async () => [1], cancel() {} };
    expect(await open().run(resumed({}), (step) => step('pay', pay))).toMatchObject({ type: 'waits', problem: null });
  });

  it("needs attention if a step's undo was removed from the code after the step started", async () => {
    const history = resumed({ '~begin pay': { claim: 1, duties: ['cancel'] } }, overdue);
    const pay = { run: refuse, recall: async () => null };
    expect(await open().run(history, (step) => step('pay', pay))).toMatchObject(stuck('cannot undo'));
  });

  it.each([
    ['committing', 'open'],
    ['committed', 'commit'],
  ] as const)(
    'when the transaction is %s, `readDecision` returns %s for an unfinished step',
    async (state, decision) => {
      expect(await readDecision({ get: async () => resumed(begun, { state }) }, 't', 'pay')).toBe(decision);
    },
  );

  it('needs attention if an operator aborted after the last step, which has no undo', async () => {
    const history = resumed(
      { debit: {}, credit: {} },
      { state: 'aborting', output: '{"error":{"code":"aborted-by-operator"}}' },
    );
    const transfer = (step: Step) => step('debit', refuse, { undo() {} }).then(() => step('credit', refuse));
    expect(await open().run(history, transfer)).toMatchObject(stuck('the step has happened'));
  });

  it('aborts after the timeout if an unawaited step has no outcome', async () => {
    expect(await open().run(resumed(begun, overdue), (step) => void step('pay', refuse))).toMatchObject(aborted);
  });

  it('retries a step beyond maxAttempts after crashes once the transaction is committing', async () => {
    const history = resumed(begun, { token: 5, state: 'committing' });
    expect(await open().run(history, (step) => step('pay', () => 1, { maxAttempts: 1 }))).toMatchObject(committed);
  });

  it.each([
    [{}, aborted],
    [{ debit: {} }, stuck('may have happened')],
  ])(
    'treats a failed pivot step as in doubt only if a previous coordinator may have run it: %j',
    async (records, end) => {
      const order = (step: Step) => step('debit', () => 1).then(() => step('pay', refuse, { pivot: true }));
      expect(await open().run(resumed(records), order)).toMatchObject(end);
    },
  );

  it('never assumes that a step is running for the first time', async () => {
    const order = (step: Step) =>
      step('a', () => 1).then(() => step('b', (context) => callOf(context).isFirst === true));
    expect(await open().run(resumed({}), order)).toMatchObject({ output: '{"value":false}' });
  });
});

describe('a coordinator with its store in a database', () => {
  it('starts no more runs than maxRunning', async () => {
    const order = saga('order', (step: Step) => step('pay', after(500)));
    const coordinator = scene.open([order], { store: open().store, maxRunning: 2 });
    await scene.clock.run(10);
    const calls = Promise.allSettled([...'abc'].map((id) => coordinator.run(order, id)));
    await scene.clock.run(10);
    expect(coordinator.status().running).toBe(2);
    await scene.settle(coordinator.close());
    await calls;
  });
});

describe('Ledger and DeferredCreation', () => {
  const transaction = { ...NEW, dueInMs: 0 };

  it('all later writes fail with ClaimLostError once the store rejects a write', async () => {
    const { store, settings } = open();
    const ledger = new SagaLedger(NEW, settings, null);
    store.update.mockResolvedValueOnce(false);
    await expect(ledger.write({})).rejects.toThrow(ClaimLostError);
    await expect(ledger.flush()).rejects.toThrow(ClaimLostError);
    await expect(ledger.write({ dueInMs: 0 })).rejects.toThrow(ClaimLostError);
  });

  it('after a step fails to commit, the only write allowed is releasing the transaction', async () => {
    const { store, query, settings } = open();
    const ledger = new SagaLedger(NEW, settings, null);
    void ledger.keepOpen(query, Promise.reject(commitUnknown));
    ledger.add('pay', {});
    await ledger.commitOpenStep();
    ledger.add('~begin ship', {});
    await expect(ledger.write({ state: 'committed' })).rejects.toThrow(NotCommittedError);
    await ledger.write({ dueInMs: 5 });
    expect(store.update.mock.calls).toEqual([['t', 1, { dueInMs: 5 }]]);
  });

  it.each([
    ['createIn', NEW],
    ['updateIn', false],
  ] as const)('rolls a step back if %s finds that another run owns the transaction', async (call, answer) => {
    const { store, query, settings } = open();
    store[call].mockResolvedValue(answer);
    await expect(
      new SagaLedger(NEW, settings, new DeferredCreation(transaction, store)).writeIn(query, {}),
    ).rejects.toThrow(ClaimLostError);
  });

  it("shares a database transaction only with steps in the store's database", () => {
    const { store, settings } = open();
    const branches = [store, open().store].map(({ database }) => inDatabase(new BranchFence(database), { run() {} }));
    expect(branches.map((branch) => new SagaLedger(NEW, settings, null).jointWorkOf(branch) !== null)).toEqual([
      true,
      false,
    ]);
  });

  it('forces writes to disk by default', async () => {
    const { store, settings } = open();
    const ledger = new SagaLedger(NEW, settings, null);
    await ledger.write({ attempts: 1 });
    await ledger.write({ attempts: 2 }, false);
    expect(store.updateUnforced.mock.calls).toEqual([['t', 1, { state: 'open', attempts: 2 }]]);
  });

  it('stays in `aborting` when a pivot succeeds late', () => {
    const ledger = new SagaLedger({ ...NEW, state: 'aborting' }, open().settings, null);
    ledger.passPivot();
    expect(ledger.state).toBe('aborting');
  });

  it.each([
    [{}, true],
    [{ owner: 'other' }, false],
    [{ token: 2 }, false],
  ])('after a lost response, recognizes a stored transaction with %j as its own: %s', async (more, isOurs) => {
    const { store } = open();
    store.create.mockRejectedValueOnce(commitUnknown).mockResolvedValue({ ...NEW, ...more });
    const beginning = new DeferredCreation(transaction, store);
    await beginning.createEarly();
    expect([await beginning.create(), beginning.isOurs]).toEqual([isOurs, isOurs]);
  });

  it('keeps an unknown outcome when the retried creation fails', async () => {
    const { store } = open();
    store.create.mockImplementation(refuse);
    const beginning = new DeferredCreation(transaction, store);
    expect(await beginning.create(commitUnknown)).toBe(false);
    await expect(beginning.stored).rejects.toBe(commitUnknown);
  });
});
