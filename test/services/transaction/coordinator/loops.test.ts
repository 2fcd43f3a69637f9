import { beforeEach, describe, expect, it, vi } from 'vitest';
import { resetWarnings } from '../../../../src/core/report.ts';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { seededRandom, TimeoutError } from '../../../../src/entries/core.ts';
import { saga, type Coordinator, type StepContext, type SagaStep } from '../../../../src/entries/transaction.ts';
import { callOf } from '../../../../src/services/transaction/branch.ts';
import {
  withSlot,
  deduplicationKeyOf,
  eventRecordName,
} from '../../../../src/services/transaction/coordinator/events.ts';
import { seedsFor } from '../../../support/budget.ts';
import { catchWarnings } from '../../../support/warnings.ts';
import { dyingStore, Scene } from './scene.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const SLOW = { pollMs: HOUR, leaseMs: 4 * HOUR, keepMs: 999 * DAY };

type Run = (step: SagaStep<number>, input: number) => unknown;
let scene: Scene;
beforeEach(() => void (scene = new Scene()));
beforeEach(resetWarnings);

async function start(run: Run, options: Parameters<typeof saga>[2] = {}, store = scene.store) {
  const kind = saga('test', run, options);
  const coordinator = scene.open([], { ...SLOW, store });
  coordinator.work([kind]);
  await coordinator.start(kind, 't', 0);
  await scene.clock.run(10);
  return coordinator;
}

const advance = (ms: number) => scene.clock.run(ms).then(async () => (await scene.store.get('t'))!);
const delay = (ms: number) => () => sleepInBackground(scene.clock, ms);
const failTemporarily = () => Promise.reject(new Error('away'));
const logStep = (step: SagaStep<number>, value: unknown) => step('note', scene.logAction(String(value)));

describe('an event that is awaited repeatedly', () => {
  const reminders: Run = async (step) => {
    for (let day = 0; day < 3; day++) {
      if (await step.event('paid', { timeoutMs: DAY }).catch(() => false)) return logStep(step, 'ship');
      await step('remind', () => delay(HOUR)().then(scene.logAction('remind')));
    }
    return logStep(step, 'cancel');
  };
  const inbox: Run = async (step) => {
    for (;;) await logStep(step, await step.event('mail'));
  };

  it.each([
    [1.5 * DAY, {}],
    [DAY + HOUR / 2, { id: 'p' }],
    [DAY + HOUR / 2, {}],
  ])('an event sent after %i ms with options %j goes to the next wait', async (ms, options) => {
    const coordinator = await start(reminders);
    await advance(ms);
    expect(await coordinator.send('t', 'paid', 1, options)).toBe(true);
    await advance(3 * DAY);
    expect(scene.log.join()).toBe('remind,ship');
  });

  it('delivers an event once per id, even from concurrent senders', async () => {
    const coordinator = await start(inbox);
    await Promise.all([...'abcabc'].map((id) => coordinator.send('t', 'mail', 'same', { id })));
    await advance(HOUR);
    expect(scene.log).toHaveLength(3);
  });

  it('rejects an event when 1000 are already unread', async () => {
    const coordinator = await start((step) => step.sleep('rest', DAY));
    for (let id = 0; id < 1000; id++) await coordinator.send('t', 'mail', 0, { id: `${id}` });
    await expect(coordinator.send('t', 'mail', 0, { id: 'more' })).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('each event resolves only one of two concurrent waits', async () => {
    const coordinator = await start(async (step) =>
      logStep(step, await Promise.all([step.event('ok'), step.event('ok')])),
    );
    for (const name of ['ann', 'ben']) await coordinator.send('t', 'ok', name);
    await advance(HOUR);
    expect(scene.log).toEqual(['ann,ben']);
  });

  it('delivers an event once when its promise loses a `Promise.race` and is awaited later', async () => {
    const coordinator = await start(async (step) => {
      for (;;) {
        const paid = step.event('paid');
        await Promise.race([paid, step.sleep('patience', 0)]);
        await step('remind', delay(HOUR));
        await logStep(step, await paid);
      }
    });
    await coordinator.send('t', 'paid', 1);
    await advance(DAY);
    expect(scene.log).toEqual(['1']);
  });

  // Each case has its own event name, because a process emits the same warning only once.

  it('of two events sent in the same millisecond, the earlier wins a race', async () => {
    const coordinator = await start(async (step) => {
      await step.sleep('rest', HOUR);
      return logStep(step, await Promise.race([step.event('checkout'), step.event('add')]));
    });
    for (const name of ['add', 'checkout']) await coordinator.send('t', name, name);
    await advance(DAY);
    expect(scene.log).toEqual(['add']);
  });

  it('a saga needs attention if an earlier, still pending `step.event` call would consume the event', async () => {
    await start(async (step) => {
      for (;;) await Promise.race([(async () => await step.event('stop'))(), step.sleep('day', DAY)]);
    });
    expect((await advance(DAY + HOUR)).problem).toContain('earlier wait is open');
  });
});

describe('a step with a timeout', () => {
  const pay =
    (run: (context: StepContext) => unknown, undo: (result: unknown) => unknown): Run =>
    async (step) => {
      await step('first', run, { timeoutMs: 2 * HOUR, undo }).catch((error) =>
        logStep(step, error instanceof TimeoutError),
      );
      await step.sleep('rest', 9 * DAY);
    };

  it('a timed-out step is aborted, fails, and is undone once before the saga sleeps', async () => {
    const run = vi.fn((_: StepContext) => new Promise(() => {}));
    await start(pay(run, scene.logAction('undo')));
    await advance(2 * HOUR);
    expect([scene.log, run.mock.calls[0]![0].signal.aborted]).toEqual([['true', 'undo'], true]);
    expect([(await advance(10 * DAY)).state, scene.log]).toEqual(['committed', ['true', 'undo']]);
  });

  it('keeps its deadline through backoff and a restart', async () => {
    const [run, options] = [pay(failTemporarily, scene.logAction('undo')), { firstPauseMs: DAY }];
    await (await start(run, options)).close();
    await advance(HOUR);
    await (await start(run, options)).operator.retry('t');
    await advance(HOUR - 100);
    expect(scene.log).toEqual([]);
    await advance(200);
    expect(scene.log).toEqual(['true', 'undo']);
  });

  it('a timed-out step is undone again if it ignores its signal and succeeds later', async () => {
    const undo = vi.fn();
    await start(pay(() => delay(3 * HOUR)().then(() => 'charge'), undo));
    await advance(DAY);
    expect(undo.mock.calls.map(([result]) => result as unknown)).toEqual([undefined, 'charge']);
  });

  it('a failing step is retried while a slow parallel step is running', async () => {
    const call = () => (scene.clock.now() < 12_000 ? failTemporarily() : null);
    await start((step) => Promise.all([step('call', call, { timeoutMs: 120_000 }), step('slow', delay(HOUR))]));
    expect((await advance(2 * HOUR)).state).toBe('committed');
  });

  it('a timed-out step is undone before a loop runs it again, not afterwards', async () => {
    await start(async (step) => {
      for (const run of [failTemporarily, scene.logAction('reserve')])
        await step<unknown>('reserve', run, { timeoutMs: 500, undo: scene.logAction('release') }).catch(() => {});
      await step.sleep('rest', HOUR);
    });
    expect([(await advance(DAY)).state, scene.log]).toEqual(['committed', ['release', 'reserve']]);
  });

  it('a step after the pivot is retried beyond its timeout, since it must succeed', async () => {
    await start(async (step) => {
      await step('pay', () => {}, { pivot: true });
      await step('ship', () => (scene.clock.now() < 60_000 ? failTemporarily() : null), {
        timeoutMs: 5000,
        undo: scene.logAction('undo'),
      });
    });
    expect([(await advance(HOUR)).state, scene.log]).toEqual(['committed', []]);
  });
});

describe('continueAsNew', () => {
  const thrice: Run = async (step, round) => {
    await step('room', {
      run() {},
      confirm: scene.logAction(`confirm ${round}`),
      cancel: scene.logAction(`cancel ${round}`),
    });
    await step.sleep('rest', DAY);
    return round < 2 ? step.continueAsNew(round + 1) : round;
  };

  it('commits each run, so that an abort undoes only the last', async () => {
    const { operator } = await start(thrice);
    await advance(2.5 * DAY);
    await operator.abort('t');
    expect([(await advance(DAY)).state, scene.log]).toEqual(['aborted', ['confirm 0', 'confirm 1', 'cancel 2']]);
  });

  it('returns the result of the last run to callers', async () => {
    const result = (await start(thrice)).result('t');
    await advance(4 * DAY);
    expect(await result).toBe(2);
  });
});

it('a saga can do async work after a race whose losing wait is still pending', async () => {
  const coordinator = await start((step) => Promise.race([step.event('yes'), step.event('no')]).then(delay(500)));
  await coordinator.send('t', 'yes');
  expect((await advance(HOUR)).state).toBe('committed');
});

it('sleeps in parallel with a failing step do not shorten its backoff', async () => {
  const run = vi.fn(failTemporarily);
  await start(
    async (step) => {
      for (const work = step('work', run); ;) await Promise.race([work, step.sleep('tick', 5000)]);
    },
    { firstPauseMs: HOUR },
  );
  await advance(60_000);
  expect(run).toHaveBeenCalledOnce();
});

/**
 * The model: each order is handled once and in order, and each round charges once. Only runs that began under version 2
 * take a fee. This holds through redeliveries, crashes after any write, a deploy and its rollback.
 */
it.each(seedsFor(30, 1000))('a looping saga with events and timeouts matches its model (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const upTo = (most: number) => Math.floor(random() * (most + 1));
  const warnings = catchWarnings();
  const effects = new Map<string, string>();
  const perRun = 1 + upTo(4);
  const versionOf = (version: number) =>
    saga(
      'test',
      async (step, first: number): Promise<number> => {
        const act = (name: string, value: unknown) =>
          step(name, ({ key }) =>
            delay(upTo(1) * 2 * HOUR)().then(() => void effects.set(key, `${name} ${String(value)}`)),
          );
        for (let round = first; round < first + perRun; round++) {
          const event = await step.select({ events: ['order', 'stop'], timeoutMs: 9 * HOUR });
          if (event?.name === 'stop') return round;
          if (event !== null) await act('handle', event.value);
          await act('charge', `${round} v${step.version}`);
          if (version > 1 && step.version > 1) await act('fee', `${round} v2`);
        }
        return step.continueAsNew(first + perRun);
      },
      { version, attentionAfter: 99 },
    );
  const web = scene.open([], SLOW);
  await web.start(versionOf(1), 't', 0);
  let worker: Coordinator | undefined;
  for (const [id, version] of [1, 1, 1, 2, 2, 2, 1, 2, 2, 2].entries()) {
    void worker?.close();
    worker = scene.open([versionOf(version)], {
      ...SLOW,
      random,
      ...(id < 9 && upTo(1) && { store: dyingStore(scene.store, upTo(9)) }),
    });
    for (const each of [id, upTo(id)]) expect(await web.send('t', 'order', each, { id: `${each}` })).toBe(true);
    expect((await advance(upTo(20) * HOUR)).steps.length).toBeLessThan(40 + 20 * perRun);
  }
  await advance(4 * DAY);
  await web.send('t', 'stop');
  await advance(DAY);
  const done = (name: string) =>
    [...effects.values()].filter((one) => one.startsWith(name)).map((one) => one.slice(name.length + 1));
  expect([done('handle').join(''), warnings]).toEqual(['0123456789', []]);
  expect(done('charge').map(parseFloat)).toEqual([...Array(await scene.settle(web.result('t'), 100)).keys()]);
  expect(done('fee')).toEqual(done('charge').filter((one) => one.endsWith('v2')));
  expect(done('charge').at(-1)).toContain('v2');
});

it('different long events of equal length are not mistaken for duplicates', async () => {
  const coordinator = await start((step) => Promise.all([step.event('mail'), step.event('mail')]));
  for (const end of 'ab') await coordinator.send('t', 'mail', end.padStart(200));
  expect((await advance(HOUR)).state).toBe('committed');
});

it('a step keeps its deadline through a crash in its first attempt', async () => {
  const store = dyingStore(scene.store, Infinity);
  const run: Run = (step) => step('pay', delay(9 * DAY), { timeoutMs: DAY, undo() {} });
  await start(run, {}, store);
  Object.assign(store, dyingStore(scene.store, 0));
  await start(run);
  expect((await advance(DAY + HOUR)).state).toBe('aborted');
});

/** Stores `count` events named `mail` in one write. */
async function storeMail(count: number): Promise<void> {
  const steps = Array.from({ length: count }, (_, index) => ({
    name: eventRecordName('mail', index + 1),
    value: JSON.stringify(withSlot(index + 1, { ageMs: 0, id: `${index}`, result: '{}' })),
  }));
  await scene.store.update('t', (await advance(0)).token, { steps });
}

it('events that a saga has read do not count against the limit of unread events', async () => {
  const coordinator = await start((step) => step.event('mail').then(() => step.sleep('rest', DAY)));
  await storeMail(1000);
  await coordinator.operator.retry('t');
  await advance(2 * HOUR);
  expect(await coordinator.send('t', 'mail', 0, { id: 'more' })).toBe(true);
});

it('the limit of unread events counts from the last of several events that a saga has read', async () => {
  const coordinator = await start(async (step) => {
    await step.event('mail');
    await step.event('mail');
    await step.sleep('rest', DAY);
  });
  await storeMail(1001);
  await coordinator.operator.retry('t');
  await advance(2 * HOUR);
  expect(await coordinator.send('t', 'mail', 0, { id: 'more' })).toBe(true);
});

it('a redelivered event is acknowledged while its queue is full', async () => {
  const coordinator = await start((step) => step.sleep('rest', DAY));
  await storeMail(1000);
  expect(await coordinator.send('t', 'mail', 0, { id: '7' })).toBe(true);
});

it('an event id that an earlier run has read can be used for an event of another name', async () => {
  const coordinator = await start((step, round) =>
    round === 0 ? step.event('paid').then(() => step.continueAsNew(1)) : step.event('sent'),
  );
  for (const name of ['paid', 'sent']) await coordinator.send('t', name, 0, { id: 'order' }).then(() => advance(HOUR));
  expect((await advance(HOUR)).state).toBe('committed');
});

it('an event with an id that misses a deadline while no worker runs goes to the next wait', async () => {
  const run: Run = async (step) =>
    logStep(step, [await step.event('paid', { timeoutMs: HOUR }).catch(() => 'late'), await step.event('paid')]);
  await (await start(run)).close();
  await advance(2 * HOUR);
  await scene.open([], SLOW).send('t', 'paid', 7, { id: 'p' });
  await start(run);
  await advance(HOUR);
  expect(scene.log).toEqual(['late,7']);
});

it('an early event is accepted although a wait of the previous run has timed out', async () => {
  const coordinator = await start(async (step, round) => {
    if (round > 0) return step.sleep('rest', DAY).then(() => step.event('paid'));
    await step.event('paid', { timeoutMs: HOUR }).catch(() => {});
    return step.continueAsNew(1);
  });
  await advance(2 * HOUR);
  expect(await coordinator.send('t', 'paid')).toBe(true);
});

it('`continueAsNew` does not carry over an event that lost a race but started a step', async () => {
  const coordinator = await start(async (step, round) => {
    await Promise.race([step.event('paid').then(() => logStep(step, round)), step.sleep('patience', 0)]);
    await step.sleep('rest', HOUR);
    return round === 0 ? step.continueAsNew(1) : null;
  });
  await coordinator.send('t', 'paid');
  await advance(DAY);
  expect(scene.log).toEqual(['0']);
});

it('an event that lost a race but started a step is not delivered to the next wait', async () => {
  const coordinator = await start(async (step) => {
    await Promise.race([step.event('paid').then(() => logStep(step, 'first')), step.sleep('patience', 0)]);
    await step.sleep('rest', HOUR);
    await step.event('paid').then(() => logStep(step, 'second'));
  });
  await coordinator.send('t', 'paid');
  await advance(DAY);
  expect(scene.log).toEqual(['first']);
});

it('an event that loses one race and wins a later race is not delivered again', async () => {
  const coordinator = await start(async (step) => {
    const paid = step.event('paid');
    await Promise.race([paid, step.sleep('patience', 0)]);
    await step.sleep('rest', HOUR);
    await logStep(step, [await Promise.race([paid, step.sleep('patience', HOUR)]), await step.event('paid')]);
  });
  for (const id of 'ab') await coordinator.send('t', 'paid', id, { id });
  await advance(DAY);
  expect(scene.log).toEqual(['a,b']);
});

it('`continueAsNew` keeps an event that arrives just before the history is replaced', async () => {
  const coordinator = await start(async (step, round) =>
    round === 0 ? step.sleep('rest', HOUR).then(() => step.continueAsNew(1)) : logStep(step, await step.event('paid')),
  );
  vi.spyOn(scene.store, 'restart').mockImplementationOnce(async (...given) => {
    await coordinator.send('t', 'paid', 7);
    return scene.store.restart!(...given);
  });
  await advance(HOUR + 1000);
  expect(scene.log).toEqual(['7']);
});

it('`continueAsNew` repeats no confirmation after the store fails to replace the history', async () => {
  const confirm = vi.fn();
  vi.spyOn(scene.store, 'restart').mockImplementationOnce(failTemporarily);
  await start(async (step, round) => {
    if (round === 0) await step('room', { run() {}, confirm }).then(() => step.continueAsNew(1));
  });
  expect([(await advance(HOUR)).state, confirm.mock.calls.length]).toEqual(['committed', 1]);
});

it('`continueAsNew` keeps the history until a failing confirmation has succeeded', async () => {
  const confirm = () => (scene.clock.now() < 60_000 ? failTemporarily() : scene.log.push('confirm'));
  await start(async (step, round) => {
    if (round === 0) await step('room', { run() {}, confirm }).then(() => step.continueAsNew(1));
  });
  expect([(await advance(HOUR)).state, scene.log]).toEqual(['committed', ['confirm']]);
});

it('a saga that is aborted just before its history is replaced starts no further run', async () => {
  const { operator } = await start(async (step, round) => {
    await step('room', scene.logAction(`book ${round}`), { undo: scene.logAction(`undo ${round}`) });
    await step.sleep('rest', HOUR);
    return step.continueAsNew(round + 1);
  });
  const restart = vi.spyOn(scene.store, 'restart').mockImplementation(failTemporarily);
  restart.mockImplementationOnce(() => operator.abort('t').then(() => false));
  expect([(await advance(6 * HOUR)).state, scene.log]).toEqual(['aborted', ['book 0', 'undo 0']]);
});

it('a timed-out step is not repeated until its failing undo has succeeded', async () => {
  const undo = () => (scene.clock.now() < 60_000 ? failTemporarily() : scene.log.push('release'));
  await start(async (step) => {
    for (const run of [failTemporarily, scene.logAction('reserve')])
      await step<unknown>('reserve', run, { timeoutMs: 500, undo }).catch(() => {});
  });
  expect([(await advance(HOUR)).state, scene.log]).toEqual(['committed', ['release', 'reserve']]);
});

it('a failing undo of a timed-out step does not block a step of another name', async () => {
  await start(async (step) => {
    await step('card', failTemporarily, { timeoutMs: 500, undo: failTemporarily }).catch(() => {});
    await step('invoice', scene.logAction('invoice'), { timeoutMs: 500 });
  });
  await advance(5000);
  expect(scene.log).toEqual(['invoice']);
});

it('a step that succeeds within its timeout is not undone when the saga repeats the step or sleeps', async () => {
  await start(async (step) => {
    for (const seat of 'ab')
      await step('reserve', scene.logAction(seat), { timeoutMs: 500, undo: scene.logAction('undo') });
    await step.sleep('rest', HOUR);
  });
  expect([(await advance(DAY)).state, scene.log]).toEqual(['committed', ['a', 'b']]);
});

it('a failed step without a timeout is undone before the saga sleeps', async () => {
  await start(async (step) => {
    await step('card', failTemporarily, { maxAttempts: 1, undo: scene.logAction('undo') }).catch(() => {});
    await step.sleep('rest', HOUR);
    await logStep(step, 'last');
  });
  await advance(DAY);
  expect(scene.log).toEqual(['undo', 'last']);
});

it('a late success of a step that was already repeated is reported instead of undone', async () => {
  await start(async (step) => {
    for (const run of [delay(HOUR), scene.logAction('reserve')])
      await step<unknown>('reserve', run, { timeoutMs: 500, undo: scene.logAction('release') }).catch(() => {});
  });
  await advance(2 * HOUR);
  expect([scene.log, scene.problems.length]).toEqual([['release', 'reserve'], 1]);
});

it('a late success of a timed-out step is reported if its undo fails', async () => {
  const undo = vi.fn<() => unknown>(failTemporarily).mockReturnValueOnce(null);
  await start((step) => step('pay', delay(HOUR), { timeoutMs: 500, undo }));
  await advance(2 * HOUR);
  expect(scene.problems).toHaveLength(1);
});

it('a step that succeeds late while the saga still runs is undone once, with its result', async () => {
  const undo = vi.fn();
  await start(async (step) => {
    await step('pay', () => delay(2000)().then(() => 'charge'), { timeoutMs: 500, undo }).catch(() => {});
    await step('slow', delay(HOUR));
  });
  await advance(2 * HOUR);
  expect(undo.mock.calls.map(([result]) => result as unknown)).toEqual(['charge']);
});

it('a failing undo of a timed-out step is retried while the saga waits for an event', async () => {
  const undo = () => (scene.clock.now() < 60_000 ? failTemporarily() : scene.log.push('undo'));
  await start((step) => step('pay', failTemporarily, { timeoutMs: 500, undo }).catch(() => step.event('card')));
  await advance(HOUR);
  expect(scene.log).toEqual(['undo']);
});

it('closing the coordinator aborts the signal of a step that has a timeout', async () => {
  const run = vi.fn((_: StepContext) => new Promise(() => {}));
  const coordinator = await start((step) => step('pay', run, { timeoutMs: DAY }));
  await scene.settle(coordinator.close());
  expect(run.mock.calls[0]![0].signal.aborted).toBe(true);
});

it('a step that times out during an attempt fails with an unknown outcome', async () => {
  await start((step) =>
    step('pay', delay(DAY), { timeoutMs: 500, undo() {} }).catch(({ outcome }: TimeoutError) => logStep(step, outcome)),
  );
  await advance(HOUR);
  expect(scene.log).toEqual(['unknown']);
});

it('a saga whose starter fails to release its claim runs on a worker when the lease ends', async () => {
  const kind = saga('test', () => null);
  vi.spyOn(scene.store, 'update').mockImplementationOnce(failTemporarily);
  await scene.open([], SLOW).start(kind, 't');
  scene.open([kind], SLOW);
  expect((await advance(SLOW.leaseMs + 2 * HOUR)).state).toBe('committed');
});

it('a transaction id can be started again under a newer version of its saga', async () => {
  await start((step) => logStep(step, 'old'));
  const coordinator = await start((step) => logStep(step, 'new'), { version: 2 });
  expect([await coordinator.result('t'), scene.log]).toEqual(['old', ['old']]);
});

it('`continueAsNew` forgets only the oldest event id beyond 1000', async () => {
  const coordinator = await start((step) =>
    step
      .event('mail')
      .then((id) => logStep(step, id))
      .then(() => step.continueAsNew(0)),
  );
  const received = Array.from({ length: 1000 }, (_, id) => deduplicationKeyOf('mail', { id: `${id}` }));
  const steps = [{ name: '~run', value: JSON.stringify({ number: 1, firstToken: 1, received }) }];
  await scene.store.update('t', (await advance(0)).token, { steps });
  for (const id of ['new', 'new', '1', '0']) await coordinator.send('t', 'mail', id, { id }).then(() => advance(HOUR));
  expect(scene.log).toEqual(['new', '0']);
});

it('only the first attempt of a step with a timeout is marked as having no earlier call (`isFirst`)', async () => {
  const isFirst: boolean[] = [];
  await start((step) =>
    step('pay', (context) => isFirst.push(callOf(context).isFirst === true) === 1 && failTemporarily(), {
      timeoutMs: HOUR,
    }),
  );
  await advance(1000);
  expect(isFirst).toEqual([true, false]);
});

it('a step is not attempted again if its deadline passed while no worker ran', async () => {
  const pay = vi.fn(failTemporarily);
  const run: Run = (step) => step('pay', pay, { timeoutMs: HOUR, undo() {} });
  await (await start(run, { firstPauseMs: DAY })).close();
  await advance(2 * HOUR);
  await start(run);
  expect([(await advance(1000)).state, pay.mock.calls.length]).toEqual(['aborted', 1]);
});

it("a retry of a step gets only the rest of the step's timeout", async () => {
  const pay = vi.fn(delay(DAY)).mockImplementationOnce(() => delay(8000)().then(failTemporarily));
  await start((step) => step('pay', pay, { timeoutMs: 10_000, undo() {} }));
  expect((await advance(10_100)).state).toBe('aborted');
});

it('a step times out during a long backoff while a parallel step is running', async () => {
  await start(
    (step) =>
      Promise.all([
        step('pay', failTemporarily, { timeoutMs: 5000 }).catch(scene.logAction('late')),
        step('slow', delay(HOUR)),
      ]),
    { firstPauseMs: DAY },
  );
  await advance(5100);
  expect(scene.log).toEqual(['late']);
});

it('a lone step with a timeout releases its claim during a long backoff', async () => {
  await start((step) => step('pay', failTemporarily, { timeoutMs: DAY }), { firstPauseMs: HOUR });
  expect((await advance(1000)).owner).toBeNull();
});

it('a step whose attempts all had no effect times out with the outcome `failed`', async () => {
  const pay = () => Promise.reject(new TimeoutError('the pool', 1, { outcome: 'failed' }));
  await start((step) =>
    step('pay', pay, { timeoutMs: 500 }).catch(({ outcome }: TimeoutError) => logStep(step, outcome)),
  );
  await advance(HOUR);
  expect(scene.log).toEqual(['failed']);
});

it("a step's timeout error is stored before the step is undone and run again", async () => {
  const undo = async () => scene.log.push(...(await scene.store.get('t'))!.steps.map(({ name }) => name));
  await start(async (step) => {
    for (const run of [delay(DAY), delay(0)]) await step('pay', run, { timeoutMs: 500, undo }).catch(() => {});
  });
  await advance(1000);
  expect(scene.log).toContain('pay');
});

it('a step with a timeout is not undone between its retries', async () => {
  const pay = vi.fn(delay(0)).mockImplementationOnce(failTemporarily);
  await start((step) => step('pay', pay, { timeoutMs: DAY, undo: scene.logAction('undo') }), { firstPauseMs: HOUR });
  expect([(await advance(DAY)).state, scene.log]).toEqual(['committed', []]);
});

it('a sleeping saga is not woken by the deadline of a step that has succeeded', async () => {
  await start((step) => step('pay', () => {}, { timeoutMs: HOUR }).then(() => step.sleep('rest', DAY)));
  expect((await advance(0)).dueInMs).toBeGreaterThan(DAY - HOUR);
});

it('a waiting saga needs attention if the undo of a timed-out step keeps failing', async () => {
  await start(
    (step) => step('pay', delay(DAY), { timeoutMs: 500, undo: failTemporarily }).catch(() => step.event('card')),
    { attentionAfter: 3 },
  );
  expect((await advance(60_000)).problem).not.toBeNull();
});

it('a saga is due at once if its coordinator closes while undoing a timed-out step', async () => {
  const undo = () => delay(2000)().then(failTemporarily);
  const coordinator = await start((step) =>
    step('pay', delay(DAY), { timeoutMs: 500, undo }).catch(() => step.event('card')),
  );
  await advance(1000);
  await scene.settle(coordinator.close());
  expect((await advance(0)).dueInMs).toBeLessThanOrEqual(0);
});

it('a saga is due at once if its coordinator closes while confirming a step before a wait', async () => {
  const coordinator = await start(async (step) => {
    await step('room', { run() {}, confirm: () => delay(2000)().then(failTemporarily) });
    await step('pay', () => {}, { pivot: true });
    await step.event('review');
  });
  await scene.settle(coordinator.close());
  expect((await advance(0)).dueInMs).toBeLessThanOrEqual(0);
});

it('a confirmation is not repeated if the coordinator closes while it runs before a wait', async () => {
  const confirm = vi.fn(delay(2000));
  const run: Run = async (step) => {
    await step('room', { run() {}, confirm });
    await step('pay', () => {}, { pivot: true });
    await step.sleep('rest', HOUR);
  };
  await scene.settle((await start(run)).close());
  await start(run);
  expect([(await advance(DAY)).state, confirm.mock.calls.length]).toEqual(['committed', 1]);
});

it('an early undo is not repeated while the saga function keeps throwing after the pivot', async () => {
  await start(async (step) => {
    await step('card', delay(DAY), { timeoutMs: 500, undo: scene.logAction('undo') }).catch(() => {});
    await step('pay', () => {}, { pivot: true });
    throw new Error('bug');
  });
  await advance(200_000);
  expect(scene.log).toEqual(['undo']);
});

it('a pivot that is rejected after `continueAsNew` aborts the saga without needing attention', async () => {
  const refuse = () => new Response(null, { status: 402 });
  await start((step, round) => (round < 2 ? step.continueAsNew(round + 1) : step('pay', refuse, { pivot: true })));
  expect([(await advance(1000)).state, scene.problems]).toEqual(['aborted', []]);
});

it('`continueAsNew` keeps the input of its first call', async () => {
  await start((step, round) =>
    round > 0 ? logStep(step, round) : Promise.all([step.continueAsNew(1), step.continueAsNew(2)]),
  );
  await advance(1000);
  expect(scene.log).toEqual(['1']);
});

it('a saga can do brief async work after a step while an event wait is pending', async () => {
  await start((step) =>
    Promise.all([
      step.event('paid'),
      step('read', () => {})
        .then(delay(500))
        .then(() => logStep(step, 'mail')),
    ]),
  );
  await advance(1000);
  expect(scene.log).toEqual(['mail']);
});

it("the operator's view of a continued saga omits the record of its run", async () => {
  const { operator } = await start((step, round) => (round === 0 ? step.continueAsNew(1) : step.event('paid')));
  await advance(1000);
  expect((await operator.get('t'))!.steps).toEqual([]);
});
