import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { RequestError } from '../../../../src/entries/host.ts';
import { FinalError, saga, type Step } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

const fail = (error: unknown) => () => {
  throw error;
};

/** Runs one transaction, and closes its coordinator. */
async function run<Result>(steps: (step: Step, input: number) => Promise<Result>, options = {}): Promise<Result> {
  const kind = saga('test', steps, options);
  const coordinator = scene.open([kind]);
  try {
    return await scene.settle(coordinator.run(kind, 't1', 5));
  } finally {
    await scene.settle(coordinator.close());
  }
}

it("a saga runs steps in order, and resolves with the saga function's return value", async () => {
  const result = await run(async (step, amount) => {
    const paid = await step('debit', scene.logAction('debit'));
    await step('credit', scene.logAction('credit'));
    return { paid, amount };
  });
  expect(result).toEqual({ paid: 'debit', amount: 5 });
  expect(scene.log).toEqual(['debit', 'credit']);
  expect(await scene.store.get('t1')).toMatchObject({ state: 'committed', problem: null });
});

it('a saga requires an input only if the saga function declares one', async () => {
  const plain = saga('plain', (step) => step('first', scene.logAction('first')));
  const other = saga('other', (_, input: number) => input);
  const coordinator = scene.open([plain, other]);
  expect(await scene.settle(coordinator.run(plain, 't1'))).toBe('first');
  await coordinator.start(plain, 't1');
  // @ts-expect-error the input is missing
  const open = expect(coordinator.run(other, 't2')).rejects.toMatchObject({ code: 'closed' });
  // @ts-expect-error the input is missing
  void coordinator.start(other, 't3');
  await scene.settle(Promise.all([coordinator.close(), open]));
});

it('a saga undoes steps in reverse order when a step fails permanently', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    await step('book', scene.logAction('book'), { undo: (result) => scene.logAction(`undo ${result}`)() });
    await step('credit', fail(new FinalError('no such account')), { undo: scene.logAction('undo credit') });
  });
  await expect(failing).rejects.toMatchObject({
    code: 'transaction-aborted',
    outcome: 'failed',
    message: 'transaction t1 was aborted: step credit failed: no such account',
    step: 'credit',
    cause: { code: 'final' },
  });
  expect(scene.log).toEqual(['debit', 'book', 'undo book', 'undo debit']);
  expect(await scene.store.get('t1')).toMatchObject({ state: 'aborted' });
});

it('all steps are undone when the saga function throws a `FinalError`', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    throw new FinalError('not on Sundays');
  });
  await expect(failing).rejects.toMatchObject({ message: 'transaction t1 was aborted: not on Sundays', step: null });
  expect(scene.log).toEqual(['debit', 'undo debit']);
});

it("an abort names the failed step even if the saga wraps the step's error as a `cause`", async () => {
  const failing = run((step) =>
    step('hotel', fail(new FinalError('full'))).catch((cause: unknown) => {
      throw new Error('no holidays', { cause });
    }),
  );
  await expect(failing).rejects.toThrow('transaction t1 was aborted: step hotel failed: no holidays');
});

it('an abort after a crash names the step that failed before the crash', async () => {
  const kind = saga('test', async (step: Step) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    const refused = step('hotel', fail(new FinalError('full')));
    await refused.catch(() => step('call', scene.logAction('call')));
    await refused;
  });
  void scene.openDying([kind], 4).start(kind, 't1');
  await scene.clock.run(100);
  const coordinator = scene.open([kind]);
  await scene.clock.run(10_000);
  await expect(scene.settle(coordinator.result('t1'))).rejects.toThrow('aborted: step hotel failed: full');
  expect(scene.log).toEqual(['debit', 'call', 'undo debit']);
  await scene.settle(coordinator.close());
});

it("a saga that catches a step's error continues", async () => {
  await run(async (step) => {
    await step('hotel', fail(new FinalError('full'))).catch(() => step('motel', scene.logAction('motel')));
  });
  expect(scene.log).toEqual(['motel']);
});

const retryableErrors: [string, unknown][] = [
  ['an unknown error', new Error('socket hang up')],
  ['an `overloaded` error', new RequestError('overloaded', 'later')],
  ['a call that timed out', new RequestError('timeout', 'no answer', { outcome: 'unknown' })],
  ['an error with an unknown outcome', new RequestError('sold-out', 'perhaps', { outcome: 'unknown' })],
  ['a database outage', new QuorateError('database-unavailable', 'later')],
  ['a row lock conflict', Object.assign(new Error('locked'), { code: '55P03' })],
];
it.each(retryableErrors)('a saga retries a step after %s', async (_, error) => {
  let attempts = 0;
  await run((step) => step('debit', () => (++attempts < 3 ? fail(error)() : 'paid')));
  expect(attempts).toBe(3);
});

it.each([503, 429])('a saga retries a step that returns a fetch Response with status %i', async (status) => {
  let attempts = 0;
  await run((step) => step('debit', () => new Response(null, { status: ++attempts < 3 ? status : 204 })));
  expect(attempts).toBe(3);
});

it('a saga aborts on an HTTP 409 response, and undoes the step since it may have had an effect', async () => {
  const refuse = () => new Response('sold out', { status: 409 });
  const failing = run((step) => step('hotel', refuse, { undo: scene.logAction('undo hotel') }));
  await expect(failing).rejects.toThrow('the service answered with status 409');
  expect(scene.log).toEqual(['undo hotel']);
});

it('a saga retries a confirm that returns a non-ok fetch Response', async () => {
  let attempts = 0;
  const confirm = () => new Response(null, { status: ++attempts < 3 ? 503 : 204 });
  await run((step) => step('hotel', { run: () => null, confirm }));
  expect(attempts).toBe(3);
});

it('a saga does not mistake a plain object with `ok` and `status` for a fetch Response', async () => {
  expect(await run((step) => step('ask', () => ({ ok: false, status: 409 })))).toEqual({ ok: false, status: 409 });
});

const finalErrors: [string, unknown][] = [
  ['a final error', new FinalError('no money')],
  ['a rejection by a service', new RequestError('sold-out', 'none is left')],
  ['invalid input', new RequestError('invalid-input', 'the amount is missing')],
];
it.each(finalErrors)('a saga does not retry a step after %s', async (_, error) => {
  let attempts = 0;
  const failing = run((step) =>
    step('debit', () => {
      attempts++;
      throw error;
    }),
  );
  await expect(failing).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(attempts).toBe(1);
});

it('a saga undoes all steps when a step exhausts maxAttempts', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
    await step('credit', fail(new Error('down')), { maxAttempts: 3, undo: scene.logAction('undo credit') });
  });
  await expect(failing).rejects.toThrow('down');
  expect(scene.log).toEqual(['debit', 'undo credit', 'undo debit']);
});

it('a saga undoes a rejected step if an earlier attempt may have taken effect', async () => {
  const errors = [new RequestError('timeout', 'no answer', { outcome: 'unknown' }), new FinalError('no money')];
  const failing = run((step) => step('debit', () => fail(errors.shift())(), { undo: scene.logAction('undo debit') }));
  await expect(failing).rejects.toThrow('no money');
  expect(scene.log).toEqual(['undo debit']);
});

it('a saga waits for parallel steps in flight, then undoes them in reverse order', async () => {
  let finish = (): void => {};
  const slow = new Promise<void>((resolve) => (finish = resolve));
  const failing = run((step) =>
    Promise.all([
      step('first', scene.logAction('first'), { undo: scene.logAction('undo first') }),
      step('slow', () => slow.then(scene.logAction('slow')), { undo: scene.logAction('undo slow') }),
      step('refused', () => {
        scene.clock.after(1000, finish);
        throw new FinalError('no');
      }),
    ]),
  );
  await expect(failing).rejects.toThrow('no');
  expect(scene.log).toEqual(['first', 'slow', 'undo slow', 'undo first']);
});

it('a failing undo does not prevent the other steps from being undone', async () => {
  let isBroken = true;
  const kind = saga(
    'test',
    async (step: Step) => {
      await step('first', scene.logAction('first'), { undo: scene.logAction('undo first') });
      await step('second', scene.logAction('second'), {
        undo: () => (isBroken ? fail(new Error('broken'))() : scene.logAction('undo second')()),
      });
      throw new FinalError('no');
    },
    { attentionAfter: 2 },
  );
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1', 5))).rejects.toMatchObject({
    code: 'needs-attention',
    outcome: 'unknown',
    message: expect.stringMatching(/undoing second fails: broken/) as string,
  });
  expect(scene.log).toEqual(['first', 'second', 'undo first']);
  expect(await coordinator.operator.list({ stuck: true })).toMatchObject([{ id: 't1', state: 'aborting' }]);
  isBroken = false;
  await expect(scene.settle(coordinator.result('t1'))).rejects.toMatchObject({ code: 'transaction-aborted' });
  expect(scene.log).toEqual(['first', 'second', 'undo first', 'undo second']);
  await scene.settle(coordinator.close());
});

it('after a pivot, a saga retries steps until they succeed, and undoes nothing', async () => {
  let refusals = 1;
  const kind = saga(
    'test',
    async (step: Step) => {
      await step('reserve', scene.logAction('reserve'), { undo: scene.logAction('undo reserve') });
      await step('pay', scene.logAction('pay'), { pivot: true });
      await step('ship', () => (refusals-- > 0 ? fail(new FinalError('no driver'))() : scene.logAction('ship')()));
    },
    { timeoutMs: 50 },
  );
  const coordinator = scene.open([kind]);
  await expect(scene.settle(coordinator.run(kind, 't1', 5))).rejects.toMatchObject({ code: 'needs-attention' });
  expect(await scene.store.get('t1')).toMatchObject({ state: 'committing' });
  await scene.settle(coordinator.result('t1'));
  expect(scene.log).toEqual(['reserve', 'pay', 'ship']);
  await scene.settle(coordinator.close());
});

it('a timeout aborts the signals of running steps, and undoes all steps', async () => {
  const failing = run(
    async (step) => {
      await step('debit', scene.logAction('debit'), { undo: scene.logAction('undo debit') });
      const hang = ({ signal }: { signal: AbortSignal }) =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
      await step('credit', hang, { undo: scene.logAction('undo credit') });
    },
    { timeoutMs: 5000 },
  );
  await expect(failing).rejects.toMatchObject({
    message: 'transaction t1 was aborted: the transaction had not ended within 5000 ms; credit was under way',
    cause: { code: 'time-limit' },
  });
  expect(scene.clock.now()).toBeLessThan(6000);
  expect(scene.log).toEqual(['debit', 'undo credit', 'undo debit']);
});

it("a saga's timeout message includes the failing step's error", async () => {
  const failing = run((step) => step('credit', fail(new Error('no answer'))), { timeoutMs: 500 });
  await expect(failing).rejects.toThrow('the transaction had not ended within 500 ms; credit fails: no answer');
});

it('`step` returns its result after a JSON round trip, as a replay would', async () => {
  const result = await run(async (step) => step('date', () => ({ at: new Date(0), none: undefined })));
  expect(result).toEqual({ at: new Date(0) });
});

const cycle: unknown[] = [];
cycle.push(cycle);

it.each(['', '~debit', 'debit ', 'x'.repeat(101)])('a saga refuses the name %j for a step', async (name) => {
  await expect(run((step) => step(name, () => null))).rejects.toMatchObject({ cause: { code: 'invalid-option' } });
});

it('a step that fails before it is awaited causes no unhandled rejection', async () => {
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const kind = saga('parallel', async (step: Step) => {
    const quick = step('quick', fail(new FinalError('sold out')));
    await step('slow', () => sleepInBackground(scene.clock, 500));
    await quick;
  });
  const coordinator = scene.open([kind]);
  const running = coordinator.run(kind, 't1', null);
  await scene.clock.run(100);
  await new Promise(setImmediate); // by then Node.js has checked for unhandled rejections
  expect(unhandled).not.toHaveBeenCalled();
  await expect(scene.settle(running)).rejects.toThrow('sold out');
  await scene.settle(coordinator.close());
});

describe.each([
  ['a value that is too large', 'x'.repeat(1_000_000), 'too-large'],
  ['a circular value', cycle, 'not-encodable'],
  ['a `Map`', { prices: new Map([['tea', 3]]) }, 'not-encodable'],
  ['`NaN`', [NaN], 'not-encodable'],
])('%s', (_, value, code) => {
  it.each<[string, (step: Step) => unknown]>([
    ['a step', (step) => step('first', () => value)],
    ['the function', () => value],
  ])('pauses a saga if %s returns it', async (_, body) => {
    await expect(run(async (step) => body(step))).rejects.toMatchObject({ code: 'needs-attention', cause: { code } });
  });
});

it('the default `firstPauseMs` and `maxPauseMs` adapt when only the other option is set', () => {
  expect(saga('a', () => {}, { maxPauseMs: 20 }).options.firstPauseMs).toBe(20);
  expect(saga('a', () => {}, { firstPauseMs: 90_000 }).options.maxPauseMs).toBe(90_000);
});
