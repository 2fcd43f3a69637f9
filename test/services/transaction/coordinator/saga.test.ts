import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { pauseInBackground } from '../../../../src/base/waiting/index.js';
import { QuorateError } from '../../../../src/entries/core.js';
import { RequestError } from '../../../../src/entries/host.js';
import { FinalError, saga, type Step } from '../../../../src/entries/transaction.js';
import { Scene } from './scene.js';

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

it('runs steps in their order, and resolves with what the function returns', async () => {
  const result = await run(async (step, amount) => {
    const paid = await step('debit', scene.note('debit'));
    await step('credit', scene.note('credit'));
    return { paid, amount };
  });
  expect(result).toEqual({ paid: 'debit', amount: 5 });
  expect(scene.log).toEqual(['debit', 'credit']);
  expect(await scene.store.get('t1')).toMatchObject({ state: 'committed', problem: null });
});

it('takes no input for a function without one, and requires it for others', async () => {
  const plain = saga('plain', (step) => step('first', scene.note('first')));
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

it('undoes steps in reverse order when one fails for good', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.note('debit'), { undo: scene.note('undo debit') });
    await step('book', scene.note('book'), { undo: (result) => scene.note(`undo ${result}`)() });
    await step('credit', fail(new FinalError('no such account')), { undo: scene.note('undo credit') });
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

it('undoes all when the function itself throws', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.note('debit'), { undo: scene.note('undo debit') });
    throw new Error('not on Sundays');
  });
  await expect(failing).rejects.toMatchObject({ message: 'transaction t1 was aborted: not on Sundays', step: null });
  expect(scene.log).toEqual(['debit', 'undo debit']);
});

it('names the step that failed also when the function throws an error of its own with that as cause', async () => {
  const failing = run((step) =>
    step('hotel', fail(new FinalError('full'))).catch((cause: unknown) => {
      throw new Error('no holidays', { cause });
    }),
  );
  await expect(failing).rejects.toThrow('transaction t1 was aborted: step hotel failed: no holidays');
});

it('names the step that failed before a crash', async () => {
  const kind = saga('test', async (step: Step) => {
    await step('debit', scene.note('debit'), { undo: scene.note('undo debit') });
    const refused = step('hotel', fail(new FinalError('full')));
    await refused.catch(() => step('call', scene.note('call')));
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

it('goes on when the function handles the error of a step', async () => {
  await run(async (step) => {
    await step('hotel', fail(new FinalError('full'))).catch(() => step('motel', scene.note('motel')));
  });
  expect(scene.log).toEqual(['motel']);
});

const repeated: [string, unknown][] = [
  ['an unknown error', new Error('socket hang up')],
  ['a server that is too busy', new RequestError('overloaded', 'later')],
  ['a call without an answer', new RequestError('timeout', 'no answer', { outcome: 'unknown' })],
  ['an answer that does not say what happened', new RequestError('sold-out', 'perhaps', { outcome: 'unknown' })],
  ['a database that is down', new QuorateError('database-unavailable', 'later')],
  ['a row that another branch has locked', Object.assign(new Error('locked'), { code: '55P03' })],
];
it.each(repeated)('repeats a step after %s', async (_, error) => {
  let attempts = 0;
  await run((step) => step('debit', () => (++attempts < 3 ? fail(error)() : 'paid')));
  expect(attempts).toBe(3);
});

it.each([503, 429])('repeats a step whose answer of fetch has status %i', async (status) => {
  let attempts = 0;
  await run((step) => step('debit', () => new Response(null, { status: ++attempts < 3 ? status : 204 })));
  expect(attempts).toBe(3);
});

it('aborts when fetch resolves with a refusal, and undoes the step: it may have had an effect', async () => {
  const refuse = () => new Response('sold out', { status: 409 });
  const failing = run((step) => step('hotel', refuse, { undo: scene.note('undo hotel') }));
  await expect(failing).rejects.toThrow('the service answered with status 409');
  expect(scene.log).toEqual(['undo hotel']);
});

it('repeats a confirmation whose answer of fetch is not ok', async () => {
  let attempts = 0;
  const confirm = () => new Response(null, { status: ++attempts < 3 ? 503 : 204 });
  await run((step) => step('hotel', { run: () => null, confirm }));
  expect(attempts).toBe(3);
});

it('takes data for what it is, though it has the names of an answer of fetch', async () => {
  expect(await run((step) => step('ask', () => ({ ok: false, status: 409 })))).toEqual({ ok: false, status: 409 });
});

const final: [string, unknown][] = [
  ['a final error', new FinalError('no money')],
  ['the refusal of a service', new RequestError('sold-out', 'none is left')],
  ['wrong input', new RequestError('invalid-input', 'the amount is missing')],
];
it.each(final)('does not repeat a step after %s', async (_, error) => {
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

it('undoes all when a step has failed as often as it may', async () => {
  const failing = run(async (step) => {
    await step('debit', scene.note('debit'), { undo: scene.note('undo debit') });
    await step('credit', fail(new Error('down')), { maxAttempts: 3, undo: scene.note('undo credit') });
  });
  await expect(failing).rejects.toThrow('down');
  expect(scene.log).toEqual(['debit', 'undo credit', 'undo debit']);
});

it('undoes a step that may have happened before it was refused', async () => {
  const errors = [new RequestError('timeout', 'no answer', { outcome: 'unknown' }), new FinalError('no money')];
  const failing = run((step) => step('debit', () => fail(errors.shift())(), { undo: scene.note('undo debit') }));
  await expect(failing).rejects.toThrow('no money');
  expect(scene.log).toEqual(['undo debit']);
});

it('undoes parallel steps in reverse order, after those that were under way', async () => {
  let finish = (): void => {};
  const slow = new Promise<void>((resolve) => (finish = resolve));
  const failing = run((step) =>
    Promise.all([
      step('first', scene.note('first'), { undo: scene.note('undo first') }),
      step('slow', () => slow.then(scene.note('slow')), { undo: scene.note('undo slow') }),
      step('refused', () => {
        scene.clock.after(1000, finish);
        throw new FinalError('no');
      }),
    ]),
  );
  await expect(failing).rejects.toThrow('no');
  expect(scene.log).toEqual(['first', 'slow', 'undo slow', 'undo first']);
});

it('an undo that fails does not keep others from being undone', async () => {
  let isBroken = true;
  const kind = saga(
    'test',
    async (step: Step) => {
      await step('first', scene.note('first'), { undo: scene.note('undo first') });
      await step('second', scene.note('second'), {
        undo: () => (isBroken ? fail(new Error('broken'))() : scene.note('undo second')()),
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

it('after a pivot it repeats steps until they succeed, and undoes nothing', async () => {
  let refusals = 1;
  const kind = saga(
    'test',
    async (step: Step) => {
      await step('reserve', scene.note('reserve'), { undo: scene.note('undo reserve') });
      await step('pay', scene.note('pay'), { pivot: true });
      await step('ship', () => (refusals-- > 0 ? fail(new FinalError('no driver'))() : scene.note('ship')()));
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

it('a time limit tells the steps that are under way, and undoes all', async () => {
  const failing = run(
    async (step) => {
      await step('debit', scene.note('debit'), { undo: scene.note('undo debit') });
      const hang = ({ signal }: { signal: AbortSignal }) =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
      await step('credit', hang, { undo: scene.note('undo credit') });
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

it('says what failed when the time is up', async () => {
  const failing = run((step) => step('credit', fail(new Error('no answer'))), { timeoutMs: 500 });
  await expect(failing).rejects.toThrow('the transaction had not ended within 500 ms; credit fails: no answer');
});

it('gives a step what a resumed run would get', async () => {
  const result = await run(async (step) => step('date', () => ({ at: new Date(0), none: undefined })));
  expect(result).toEqual({ at: '1970-01-01T00:00:00.000Z' });
});

const cycle: unknown[] = [];
cycle.push(cycle);

it('undoes a step whose result cannot be stored', async () => {
  const failing = run((step) => step('count', () => cycle, { undo: scene.note('undo count') }));
  await expect(failing).rejects.toThrow(/the result of count cannot be stored.*return plain data/s);
  expect(scene.log).toEqual(['undo count']);
});

it.each(['', '~debit', 'debit ', 'x'.repeat(101)])('refuses the name %j for a step', async (name) => {
  await expect(run((step) => step(name, () => null))).rejects.toMatchObject({ cause: { code: 'invalid-option' } });
});

it('a step may fail before its function waits for it, and the process lives on', async () => {
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const kind = saga('parallel', async (step: Step) => {
    const quick = step('quick', fail(new FinalError('sold out')));
    await step('slow', () => pauseInBackground(scene.clock, 500));
    await quick;
  });
  const coordinator = scene.open([kind]);
  const running = coordinator.run(kind, 't1', null);
  await scene.clock.run(100);
  await new Promise(setImmediate); // by then Node.js has looked for errors that nothing handles
  expect(unhandled).not.toHaveBeenCalled();
  await expect(scene.settle(running)).rejects.toThrow('sold out');
  await scene.settle(coordinator.close());
});

it.each([
  ['more than a store takes', 'x'.repeat(1_000_000)],
  ['what JSON cannot hold', cycle],
])('aborts when a step or its function returns %s', async (_, value) => {
  const undo = scene.note('undo');
  await expect(run((step) => step('first', () => value, { undo }))).rejects.toThrow('cannot be stored');
  const returning = saga('returning', async (step: Step) => {
    await step('first', () => null, { undo });
    return value;
  });
  const coordinator = scene.open([returning]);
  await expect(scene.settle(coordinator.run(returning, 't2', null))).rejects.toThrow('cannot be stored');
  expect(scene.log).toEqual(['undo', 'undo']);
  await scene.settle(coordinator.close());
});
