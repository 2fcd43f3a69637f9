import { beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { FinalError, saga, type SagaStep } from '../../../../src/entries/transaction.ts';
import { asBuiltIn, type BranchKind } from '../../../../src/services/transaction/branch.ts';
import { Scene } from './scene.ts';

const MINUTE = 60_000;
type Run = (step: SagaStep) => unknown;

let scene: Scene;
beforeEach(() => void (scene = new Scene()));

const compute = (ms: number) => () => sleepInBackground(scene.clock, ms);
const act = (step: SagaStep, name: string) =>
  step(name, scene.logAction(name), { undo: scene.logAction(`undo ${name}`) });
const bug = (): never => {
  throw new TypeError('a bug');
};

/** Runs a release for some minutes, and returns the stored transaction. */
async function deploy(run: Run, minutes = 2) {
  const definition = saga('order', run);
  const coordinator = scene.open([definition]);
  await coordinator.start(definition, 't');
  await scene.clock.run(minutes * MINUTE);
  await scene.settle(coordinator.close());
  return (await scene.store.get('t'))!;
}

/** Runs the named steps in turn. `rest` is a sleep that outlasts the first release. */
const inTurn =
  (names: string): Run =>
  async (step) => {
    for (const name of names.split(' ')) await (name === 'rest' ? step.sleep(name, 3 * MINUTE) : act(step, name));
  };

describe('a release without a new version', () => {
  it.each([
    ['renames', 'bill rest ship'],
    ['removes', 'rest ship'],
    ['adds', 'check charge rest ship'],
    ['moves', 'ship charge rest'],
    ['returns before', 'charge'],
  ])('that %s a passed step pauses the saga until it is rolled back', async (_, names) => {
    await deploy(inTurn('charge rest ship'));
    expect(await deploy(inTurn(names))).toMatchObject({
      state: 'open',
      problem: expect.stringContaining('no longer calls'),
    });
    expect([(await deploy(inTurn('charge rest ship'))).state, scene.log]).toEqual(['committed', ['charge', 'ship']]);
  });

  it('that throws a `FinalError` before a passed step pauses the saga', async () => {
    await deploy(inTurn('charge rest'));
    expect((await deploy(() => Promise.reject(new FinalError('no')))).state).toBe('open');
  });

  it('that renames a passed step does not run it again, even if its branch can recall results', async () => {
    const release =
      (name: string): Run =>
      (step) => {
        const branch = { run: scene.logAction(name), recall: async () => null };
        return step(name, branch).then(() => inTurn('rest')(step));
      };
    await deploy(release('charge'));
    await deploy(release('bill'));
    expect(scene.log).toEqual(['charge']);
  });

  it('that renames a step that 0.1.0 recorded does not run it again', async () => {
    await scene.store.create({ id: 't', name: 'order', input: '{}', dueInMs: 0 });
    await scene.store.update('t', 1, { steps: [{ name: 'charge', value: '{"order":1,"claim":1}' }] });
    const { problem } = await deploy(inTurn('bill'));
    expect([problem, scene.log]).toEqual([expect.stringContaining('no longer calls charge'), []]);
  });

  it('may change the steps that the saga has not reached', async () => {
    await deploy(inTurn('charge rest ship'));
    expect([(await deploy(inTurn('charge rest pack send'))).state, scene.log]).toEqual([
      'committed',
      ['charge', 'pack', 'send'],
    ]);
  });

  it('does not delay closing while the saga waits for its recorded steps', async () => {
    await deploy(inTurn('charge rest'));
    const coordinator = scene.open([saga('order', inTurn('bill rest'))]);
    await scene.clock.run(MINUTE + 1500);
    expect(coordinator.status().running).toBe(1);
    await scene.settle(coordinator.close(), 500);
  });
});

it('an unchanged saga continues if one chain computes between its steps while another is ready', async () => {
  const slowChain = async (step: SagaStep) => {
    for (const name of 'abc') await step(name, compute(0)).then(compute(3000));
    await step('d', compute(10_000));
  };
  const run: Run = (step) => Promise.all([slowChain(step), step('long', compute(2.5 * MINUTE))]);
  await deploy(run);
  expect([(await deploy(run, 3)).state, scene.problems]).toEqual(['committed', []]);
});

it('a race keeps its winner in a replay if the winner computes between its steps', async () => {
  const run: Run = async (step) => {
    const quick = step('ask a', () => {})
      .then(compute(50))
      .then(() => step('quote a', () => 'a'));
    const winner = await Promise.race([quick, step('quote b', () => compute(500)().then(() => 'b'))]);
    await step.sleep('rest', 3 * MINUTE);
    return winner;
  };
  await deploy(run);
  expect((await deploy(run)).output).toBe('{"value":"a"}');
});

it('the selects of parallel chains keep their order in a replay if one chain computes', async () => {
  const ask = (step: SagaStep, name: string, stepMs: number, computeMs: number) =>
    step(name, compute(stepMs))
      .then(compute(computeMs))
      .then(() => step.select({ events: [name], timeoutMs: 3 * MINUTE }));
  const run: Run = (step) => Promise.all([ask(step, 'a', 0, 50), ask(step, 'b', 500, 0)]);
  await deploy(run);
  expect([(await deploy(run)).state, scene.problems]).toEqual(['committed', []]);
});

it('parallel chains of steps may select the same event', async () => {
  const ask = (step: SagaStep, name: string) =>
    act(step, name).then(() => step.select({ events: ['ok'], timeoutMs: MINUTE }));
  expect((await deploy((step) => Promise.all([ask(step, 'a'), ask(step, 'b')]))).state).toBe('committed');
});

it('two selects that are called together after a sleep may wait for the same event', async () => {
  const select = (step: SagaStep) => step.select({ events: ['ok'], timeoutMs: MINUTE });
  const { state } = await deploy((step) => step.sleep('rest', 0).then(() => Promise.all([select(step), select(step)])));
  expect(state).toBe('committed');
});

it('the problem of a saga that leaves its history after a restored error names the unknown class', async () => {
  const release = (): Run => {
    class SoldOut extends FinalError {}
    return async (step) => {
      const error = await step('hotel', () => Promise.reject(new SoldOut('no'))).catch((thrown: unknown) => thrown);
      await inTurn(error instanceof SoldOut ? 'motel rest' : 'rest')(step);
    };
  };
  await deploy(release());
  expect((await deploy(release())).problem).toContain('the class SoldOut');
});

describe.each<BranchKind>(['XA', 'AT', 'held'])('a saga that holds the locks of a branch of the kind %s', (kind) => {
  const lock = (step: SagaStep) => {
    const branch = { run() {}, confirm: scene.logAction('confirm'), cancel: scene.logAction('unlock') };
    asBuiltIn(branch, kind);
    return step('lock', branch);
  };

  it.each<[string, Run]>([
    ['its function', bug],
    ['a step', (step) => step('count', () => new Set([1]))],
  ])('aborts after a bug in %s, and reports it', async (_, rest) => {
    const { state } = await deploy((step) => lock(step).then(() => rest(step)));
    expect([state, scene.log, scene.problems.length]).toEqual(['aborted', ['unlock'], 1]);
  });

  it('aborts if its function leaves the history', async () => {
    await deploy((step) => lock(step).then(() => step.sleep('rest', 3 * MINUTE)));
    const { state } = await deploy((step) => lock(step).then(() => step.sleep('nap', MINUTE)));
    expect([state, scene.log]).toEqual(['aborted', ['unlock']]);
  });

  it('does not pause if its function throws before it reaches the branch again', async () => {
    await deploy((step) => lock(step).then(() => step.sleep('rest', 3 * MINUTE)));
    expect((await deploy(bug)).state).not.toBe('open');
  });

  it('pauses if its function no longer calls a pivot that may have happened', async () => {
    const release =
      (name: string): Run =>
      (step) =>
        lock(step).then(() => step(name, compute(9 * MINUTE), { pivot: true }));
    await deploy(release('pay'));
    expect([(await deploy(release('charge'))).state, scene.log]).toEqual(['open', []]);
  });

  it('confirms the branch if it has a bug after its pivot', async () => {
    await deploy((step) => lock(step).then(() => step('pay', () => {}, { pivot: true }).then(bug)));
    expect(scene.log).toEqual(['confirm']);
  });
});

it.each<[string, BranchKind, () => unknown]>([
  ['an `inDatabase` step, which keeps no locks', 'inDatabase', () => {}],
  ['an XA branch that was refused', 'XA', () => Promise.reject(new FinalError('no'))],
])('a bug pauses a saga after %s', async (_, kind, run) => {
  const branch = { run, cancel() {} };
  asBuiltIn(branch, kind);
  expect((await deploy((step) => step('write', branch).then(bug, bug))).state).toBe('open');
});

it("a saga aborts if its function throws a step's error as the cause of its own", async () => {
  const { state } = await deploy((step) =>
    step('pay', () => Promise.reject(new Error('down')), { maxAttempts: 1 }).catch((cause: unknown) => {
      throw new Error('the payment failed', { cause });
    }),
  );
  expect(state).toBe('aborted');
});

describe('a step that makes an invalid call', () => {
  const invalid = () => new QuorateError('invalid-option', 'no such currency');

  it.each([
    ['pauses the saga by default', invalid, {}, 'open'],
    ['aborts the saga if it throws a `FinalError`', () => new FinalError('no', { cause: invalid() }), {}, 'aborted'],
    ['aborts the saga if `isFinal` accepts the error', invalid, { isFinal: () => true }, 'aborted'],
    ['aborts the saga after `maxAttempts`', invalid, { maxAttempts: 1 }, 'aborted'],
  ])('%s', async (_, errorOf, options, state) => {
    expect((await deploy((step) => step('pay', () => Promise.reject(errorOf()), options))).state).toBe(state);
  });
});

it('a paused saga stores the stack of its bug', async () => {
  expect((await deploy(bug)).steps.map(({ value }) => value).join()).toContain('history-rules.test.ts');
});

describe('a wait that has lost a race', () => {
  const select: Run = (step) => step.select({ events: ['paid'] });
  const event: Run = (step) => step.event('paid');

  it.each<[string, Run, Run]>([
    ['select', select, select],
    ['select, also inside a helper', (step) => act(step, 'ask').then(() => select(step)), select],
    ['closeInbox', select, (step) => step.closeInbox()],
    ['step.event', event, event],
  ])('pauses the saga at the next %s', async (_, first, second) => {
    const { problem } = await deploy((step) =>
      Promise.race([first(step), step.sleep('grace', 500)]).then(() => second(step)),
    );
    expect(problem).toContain('the event paid while an earlier wait is open');
  });

  it('pauses the saga at the next select if a step has won', async () => {
    const { problem } = await deploy((step) =>
      Promise.race([select(step), act(step, 'work')]).then(() => select(step)),
    );
    expect(problem).toContain('earlier wait is open');
  });

  it('does not pause a wait for another event', async () => {
    const other: Run = (step) => step.select({ events: ['sent'], timeoutMs: 0 });
    const { state } = await deploy((step) =>
      Promise.race([select(step), step.sleep('grace', 0)]).then(() => other(step)),
    );
    expect(state).toBe('committed');
  });

  it.each([true, false])(
    'leaves its event to the call that replaced it in 1.1.0 (it had the event: %s)',
    async (hadEvent) => {
      const wait = { type: 'event', name: 'paid', untilAgeMs: null };
      const records = {
        '~begin paid (event)': { claim: 1, duties: [], wait },
        'grace (sleep)': { order: 1, claim: 1, duties: [] },
        ...(hadEvent && { 'paid (event)': { value: 7, order: 2, claim: 1, duties: [] } }),
        remind: { order: 3, claim: 1, duties: [] },
        '~begin paid (event) ~2': { claim: 1, duties: [], wait, replaces: 'paid (event)' },
        '~event paid': { ageMs: 0, result: '{"value":7}' },
      };
      await scene.store.create({ id: 't', name: 'order', input: '{}', dueInMs: 0 });
      const steps = Object.entries(records).map(([name, value]) => ({ name, value: JSON.stringify(value) }));
      await scene.store.update('t', 1, { steps });
      const { output } = await deploy(async (step) => {
        await Promise.race([event(step), step.sleep('grace', 0)]);
        return step('remind', () => {}).then(() => event(step));
      });
      expect([output, scene.problems]).toEqual(['{"value":7}', []]);
    },
  );
});

describe('values', () => {
  const at = new Date(5);

  it("dates survive a replay in inputs, results, events, children and an error's details", async () => {
    const child = saga('child', (_, input: { at: Date }) => input);
    const order = saga('order', async (step, input: Date) => [
      input,
      await step('read', () => ({ at })),
      await step.child('child', child, { at }),
      await step('pay', () => Promise.reject(Object.assign(new FinalError('no'), { details: at }))).catch(
        ({ details }) => details as Date,
      ),
      (await step.select({ events: ['paid'] })).value,
    ]);
    const coordinator = scene.open([order, child]);
    const result = coordinator.run(order, 't', at);
    await scene.clock.run(MINUTE);
    await coordinator.send('t', 'paid', at);
    expect(await scene.settle(result)).toEqual([at, { at }, { at }, at, at]);
  });

  it('a result keeps the message of an error from `Promise.allSettled`', async () => {
    const { output } = await deploy((step) =>
      Promise.allSettled([step('pay', () => Promise.reject(new FinalError('no')))]),
    );
    expect(JSON.parse(output!)).toMatchObject({ value: [{ reason: { message: 'no', code: 'final' } }] });
  });

  it('`start` recognizes the input that 1.1.0 stored for the same date', async () => {
    await scene.store.create({ id: 't', name: 'order', input: JSON.stringify({ value: { at } }), dueInMs: 0 });
    await expect(
      scene.open([]).start(
        saga('order', (_, input) => input),
        't',
        { at },
      ),
    ).resolves.toBeUndefined();
  });

  it.each([new URL('http://shop.example'), Uint8Array.of(1)])('an input with %o is refused', async (part) => {
    const start = scene.open([]).start(
      saga('order', (_, input) => input),
      't',
      { part },
    );
    await expect(start).rejects.toMatchObject({ code: 'not-encodable', outcome: 'failed' });
  });

  it("an instance in a step's result comes back, and is typed, as its JSON", async () => {
    class Order {
      readonly link = new URL('http://shop.example');
      cancel(): void {}
    }
    const { output } = await deploy(async (step) => {
      expectTypeOf(await step('notify', async () => new Response())).toBeUnknown();
      const order = await step('load', () => new Order());
      expectTypeOf(order).toEqualTypeOf<{ readonly link: string }>();
      return order;
    });
    expect(output).toBe('{"value":{"link":"http://shop.example/"}}');
  });
});

describe.each([
  ['quick children', () => 0],
  ['children that end seconds apart', (index: number) => 3000 * (index + 1)],
])('the records that are read for each of many %s do not grow with their number', (_, endOf) => {
  const child = saga('child', (step, ms: number) => (ms === 0 ? step('work', compute(10)) : step.sleep('work', ms)));
  const names = (count: number) => Array.from({ length: count }, (_, index) => `child ${index}`);

  it.each<[string, (step: SagaStep, count: number) => unknown]>([
    ['in a fan-out', (step, count) => Promise.all(names(count).map((name, at) => step.child(name, child, endOf(at))))],
    [
      'in turn',
      async (step, count) => {
        for (const name of names(count)) await step.child(name, child, endOf(0));
      },
    ],
  ])('%s', async (_, run) => {
    const readsPerChild = async (count: number): Promise<number> => {
      scene = new Scene();
      const [get, claim] = [vi.spyOn(scene.store, 'get'), vi.spyOn(scene.store, 'claim')];
      const parent = saga('parent', (step) => run(step, count));
      await scene.settle(scene.open([parent, child]).run(parent, 'p'));
      const histories = [...get.mock.settledResults, ...claim.mock.settledResults].flatMap(
        ({ value }) => (value ?? []) as { steps: [] }[],
      );
      return histories.reduce((sum, { steps }) => sum + steps.length, 0) / count;
    };
    expect(await readsPerChild(120)).toBeLessThan(1.5 * (await readsPerChild(40)));
  });
});
