import { beforeEach, describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { QuorateError, TimeoutError } from '../../../../src/entries/core.ts';
import {
  FinalError,
  saga,
  type CoordinatorOptions,
  type SagaOptions,
  type SagaStep,
  type TransactionChange,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { dyingStore, Scene } from './scene.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
/** Few polls, so that days pass quickly. */
const SLOW = { pollMs: HOUR, leaseMs: 4 * HOUR };
const LONG_BACKOFF = { firstPauseMs: 10 * DAY, maxPauseMs: 10 * DAY };

let scene: Scene;
beforeEach(() => void (scene = new Scene()));

async function start(
  run: (step: SagaStep) => unknown,
  options: SagaOptions = {},
  more: Partial<CoordinatorOptions> = {},
) {
  const kind = saga('test', run, options);
  const coordinator = scene.open([kind], { ...SLOW, ...more });
  await coordinator.start(kind, 't');
  await scene.clock.run(10);
  return coordinator;
}

async function advance(ms: number) {
  await scene.clock.run(ms);
  return (await scene.store.get('t'))!;
}

/** A store that calls `hook` just before the first matching write. */
function storeWith(matches: (change: TransactionChange) => boolean, hook: () => Promise<unknown>): TransactionStore {
  let hookResult: Promise<unknown> | undefined;
  return {
    ...dyingStore(scene.store, Infinity),
    async update(id, token, change) {
      if (matches(change)) await (hookResult ??= hook());
      return scene.store.update(id, token, change);
    },
    async suspend(id, token, change, wakeOn) {
      if (matches(change)) await (hookResult ??= hook());
      return scene.store.suspend(id, token, change, wakeOn);
    },
  };
}

const releasesClaim = ({ dueInMs }: TransactionChange) => dueInMs !== undefined;
const otherCoordinator = () => scene.open([], SLOW);
const delay = (ms: number) => () => sleepInBackground(scene.clock, ms);
const failsWith = (error: Error) => () => {
  scene.log.push('attempt');
  throw error;
};

async function order(step: SagaStep) {
  await step('reserve', scene.logAction('reserve'), { undo: scene.logAction('release') });
  const payment = await step.event('paid', { timeoutMs: 3 * DAY });
  await step('ship', scene.logAction(`ship ${String(payment)}`), { pivot: true });
}

describe('step.event', () => {
  it('waits without holding a slot or reporting a problem, and resumes as soon as the event is sent', async () => {
    const coordinator = await start(order);
    expect(await advance(2 * DAY)).toMatchObject({ owner: null, attempts: 0, problem: null });
    expect(coordinator.status().running).toBe(0);
    expect(await coordinator.send('t', 'paid', 5)).toBe(true);
    expect((await advance(1)).state).toBe('committed');
    expect([scene.log, scene.problems]).toEqual([['reserve', 'ship 5'], []]);
  });

  it('times out and undoes the saga after three days, despite a restart on each day', async () => {
    for (let day = 0; day < 3; day++) {
      const coordinator = await start(order);
      expect((await advance(DAY - HOUR)).state).toBe('open');
      await coordinator.close();
    }
    const coordinator = await start(order);
    await advance(4 * HOUR);
    await expect(coordinator.result('t')).rejects.toMatchObject({ step: 'paid (event)', cause: { code: 'timeout' } });
    expect([scene.log, await coordinator.send('t', 'paid')]).toEqual([['reserve', 'release'], false]);
  });

  it('buffers an early event until the saga waits for it', async () => {
    const coordinator = await start((step) => step.sleep('first', DAY).then(() => order(step)));
    expect(await coordinator.send('t', 'paid', 1)).toBe(true);
    expect((await advance(HOUR)).token).toBe(1);
    await advance(DAY);
    expect(scene.log).toEqual(['reserve', 'ship 1']);
  });

  it.each([2, 4])(
    'checks an event sent on day %i against the deadline, even if no coordinator is running',
    async (day) => {
      await (await start(order)).close();
      await advance(day * DAY);
      await otherCoordinator().send('t', 'paid', 5);
      await advance(2 * DAY);
      await start(order);
      expect(scene.log).toEqual(['reserve', day < 3 ? 'ship 5' : 'release']);
    },
  );

  it('accepts an event that is stored just before the timeout is recorded', async () => {
    const steps = [{ name: '~event paid', value: JSON.stringify({ ageMs: DAY, result: '{"value":5}' }) }];
    const send = async () => scene.store.update('t', (await scene.store.get('t'))!.token, { steps });
    await start(order, {}, { store: storeWith((change) => change.steps?.[0]?.name === '~event paid', send) });
    await advance(4 * DAY);
    expect(scene.log).toEqual(['reserve', 'ship 5']);
  });

  it('wakes the saga if the event arrives while the coordinator is suspending the saga', async () => {
    await start(order, {}, { store: storeWith(releasesClaim, () => otherCoordinator().send('t', 'paid', 5)) });
    expect((await advance(0)).dueInMs).toBeLessThanOrEqual(0);
  });

  it('an event wakes a transaction whose claim was released after the sender read it', async () => {
    await start((step) => step('slow', delay(100)).then(() => order(step)));
    await scene.settle(scene.open([], { store: storeWith(() => true, delay(200)) }).send('t', 'paid', 5));
    expect((await advance(0)).dueInMs).toBeLessThanOrEqual(0);
  });

  it('suspends the saga until its deadline, its event or a retry', async () => {
    const store = dyingStore(scene.store, Infinity);
    const suspend = vi.fn(store.update.bind(store));
    await start(order, {}, { store: { ...store, suspend } });
    expect(suspend.mock.calls).toMatchObject([['t', 1, { dueInMs: 3 * DAY }, ['~event paid', '~retry 1']]]);
  });

  it.each([true, false])(
    'receives an event while a parallel step is running (sent from the same process: %s)',
    async (isSame) => {
      const coordinator = await start((step) => Promise.all([step('slow', delay(DAY)), order(step)]));
      await (isSame ? coordinator : otherCoordinator()).send('t', 'paid', 5);
      await advance(isSame ? 1 : HOUR);
      expect(scene.log).toEqual(['reserve', 'ship 5']);
    },
  );

  it('an event can time out or arrive after a pivot', async () => {
    const coordinator = await start(async (step) => {
      await step('pay', () => {}, { pivot: true });
      const later = step.event('later');
      return [
        await step.event('soon', { timeoutMs: HOUR }).catch((error) => error instanceof TimeoutError),
        await later,
      ];
    });
    await advance(DAY);
    await coordinator.send('t', 'later', 5);
    expect(await scene.settle(coordinator.result('t'))).toEqual([true, 5]);
  });

  it.each([
    ['unknown-transaction', 'other', 'paid', 1],
    ['invalid-option', 't', '', 1],
    ['too-large', 't', 'paid', 'x'.repeat(1_000_000)],
    ['not-encodable', 't', 'paid', new Set([1])],
  ])('`send` rejects an invalid call with %s', async (code, id, name, value) => {
    await expect((await start(order)).send(id, name, value)).rejects.toMatchObject({ code });
  });
});

describe('sleeps and event waits', () => {
  it.each([1, 3])(
    'the earliest wait wins a race, however late the transaction resumes (event on day %i)',
    async (day) => {
      const race = (step: SagaStep) =>
        Promise.race([
          step.sleep('long', 4 * DAY),
          step.event('paid'),
          step.sleep('short', 2 * DAY).then(() => 'short'),
        ]);
      await (await start(race)).close();
      await advance(day * DAY);
      await otherCoordinator().send('t', 'paid', 'paid');
      await advance(4 * DAY);
      expect(await (await start(race)).result('t')).toBe(day < 2 ? 'paid' : 'short');
    },
  );

  it('a saga commits as soon as a one-second sleep wins a race against an event', async () => {
    await start((step) => Promise.race([step.event('never'), step.sleep('short', 1000)]));
    expect((await advance(989)).state).toBe('open');
    expect(await advance(2)).toMatchObject({ state: 'committed', token: 1 });
  });

  it('an event wait times out during the backoff of a parallel step', async () => {
    await start(
      (step) => Promise.all([step('away', failsWith(new Error('away'))), step.event('paid', { timeoutMs: 3 * DAY })]),
      LONG_BACKOFF,
    );
    expect((await advance(3 * DAY + 2 * HOUR)).state).toBe('aborted');
  });

  it('accepts a deadline in the past, both on the first run and on replay', async () => {
    const deadline = scene.clock.now() + DAY;
    const coordinator = await start(async (step) => {
      await step.sleep('until', deadline - scene.clock.now());
      return step.event('paid', { timeoutMs: -1 }).catch((error) => error instanceof TimeoutError);
    });
    await advance(2 * DAY);
    expect(await coordinator.result('t')).toBe(true);
  });

  it('sleeps in a long loop do not count as attempts', async () => {
    const attempt = vi
      .fn()
      .mockRejectedValueOnce(new QuorateError('overloaded', 'busy'))
      .mockRejectedValue(new FinalError('no'));
    const loop = async (step: SagaStep) => {
      for (let round = 0; round < 102; round++) await step.sleep('round', 1001);
      await step('pay', attempt, { pivot: true });
    };
    await start(loop, { firstPauseMs: 4000 });
    expect(await advance(HOUR)).toMatchObject({ state: 'aborted', token: 104 });
  });

  it.each<[string, (step: SagaStep) => unknown]>([
    ['must be a number', (step) => step.sleep('a', NaN)],
    ['must be a number', (step) => step.sleep('a', Infinity)],
    ['Unix time', (step) => step.event('a', { timeoutMs: 1e12 })],
    ['name of a step', (step) => step.event('~a')],
  ])('rejects an invalid duration or name with "%s"', async (message, run) => {
    await start(run);
    expect((await advance(0)).problem).toContain(message);
  });
});

describe('a deploy that removes a pending wait from a saga', () => {
  const RARE = { firstPauseMs: HOUR, maxPauseMs: HOUR };
  const reserve = (step: SagaStep) => step('reserve', scene.logAction('reserve'), { undo: scene.logAction('release') });
  const mail = (step: SagaStep) => step('mail', scene.logAction('mail'));
  const ship = (step: SagaStep) => step('ship', scene.logAction('ship'), { pivot: true });

  async function deploy(first: (step: SagaStep) => unknown, second: typeof first, options: SagaOptions = {}) {
    await (await start(first, options)).close();
    return start((step) => reserve(step).then(() => second(step)), { ...RARE, ...options });
  }

  it.each([
    ['a step if the event has not arrived', mail, false],
    ['another wait if the event has not arrived', (step: SagaStep) => step.event('renamed'), false],
    ['a pivot if the event is unread', ship, true],
    ['committing if the event is unread', () => {}, true],
  ])('the saga stops before %s, until the old code is restored', async (_, rest, isPaid) => {
    const coordinator = await deploy(order, rest);
    if (isPaid) await coordinator.send('t', 'paid', 5);
    expect((await advance(3 * DAY + HOUR)).problem).toContain('paid (event)');
    await coordinator.close();
    await start(order);
    await advance(2 * HOUR);
    expect(scene.log).toEqual(['reserve', isPaid ? 'ship 5' : 'release']);
  });

  it('aborts rather than commits when the saga times out', async () => {
    await deploy(order, () => {}, { timeoutMs: DAY });
    expect([(await advance(2 * DAY)).state, scene.log]).toEqual(['aborted', ['reserve', 'release']]);
  });
});

describe('an abort by the operator', () => {
  it("prevents later steps from starting, and passes the running step's result to its undo", async () => {
    const undo = vi.fn();
    await start(async (step) => {
      await step('pay', () => delay(100)().then(() => 5), { undo });
      await step('ship', scene.logAction('ship'));
    });
    await otherCoordinator().operator.abort('t');
    expect((await advance(HOUR)).state).toBe('aborted');
    expect([scene.log, scene.problems, undo.mock.calls[0]![0]]).toEqual([[], [], 5]);
  });

  it('prevents further retries of a failing step', async () => {
    await start((step) => step('away', failsWith(new Error('away'))));
    await otherCoordinator().operator.abort('t');
    expect([(await advance(HOUR)).state, scene.log]).toEqual(['aborted', ['attempt']]);
  });

  it('does not resolve until a step that is about to start has been called', async () => {
    const update: TransactionStore['update'] = (id, token, change) =>
      scene.store.update(id, token, change).finally(delay(change.state === 'open' ? 100 : 0));
    const { operator } = await start(order, {}, { store: { ...dyingStore(scene.store, Infinity), update } });
    await scene.settle(operator.abort('t').then(scene.logAction('aborted')));
    expect(scene.log).toEqual(['reserve', 'aborted', 'release']);
  });

  it('is not delayed by a sleep that starts concurrently', async () => {
    const store = storeWith(releasesClaim, () => otherCoordinator().operator.abort('t'));
    await start((step) => step.sleep('long', DAY), {}, { store });
    expect(await otherCoordinator().send('t', 'paid')).toBe(false);
    expect([(await advance(HOUR)).state, scene.problems]).toEqual(['aborted', []]);
  });
});

describe('backoff', () => {
  const failingStep = (step: SagaStep) => step('away', failsWith(new Error('away')));
  const limited = failsWith(Object.assign(new Error('slow down'), { retryAfterMs: 60_000 }));
  const busy = () => new Response(scene.logAction('attempt')(), { status: 429, headers: { 'retry-after': '60' } });

  it.each([failingStep, order])("the saga's timeout cuts a backoff or wait short (%#)", async (run) => {
    await start(run, { ...LONG_BACKOFF, timeoutMs: 5000 });
    expect((await advance(4900)).state).toBe('open');
    expect([(await advance(200)).state, scene.problems]).toEqual(['aborted', []]);
  });

  it.each<[string, (step: SagaStep) => unknown]>([
    ["a step's error", (step) => step('a', limited)],
    ['a Retry-After header', (step) => step('a', busy)],
    ["a confirm's error", (step) => step('a', { run() {}, confirm: limited })],
  ])('waits for the delay requested by %s', async (_, run) => {
    await start(run);
    await advance(59_900);
    expect(scene.log).toHaveLength(1);
    await advance(200);
    expect(scene.log).toHaveLength(2);
  });

  it('ignores a Unix time in Retry-After', async () => {
    const response = new Response(null, { status: 429, headers: { 'retry-after': '1000000000' } });
    await start((step) => step('a', vi.fn().mockResolvedValueOnce(response)));
    expect((await advance(200)).state).toBe('committed');
  });

  const reminding = (step: SagaStep) =>
    Promise.all([
      step('a', limited),
      step.sleep('first', 5000).then(async () => {
        await step('write', delay(10));
        await step.sleep('second', 5000);
        await step('remind', scene.logAction('remind'));
      }),
    ]);

  it('a backoff keeps its duration and reason while parallel sleeps and steps complete', async () => {
    await start(reminding, { attentionAfter: 1 });
    expect((await advance(59_900)).problem).toBe('a fails: slow down');
    expect(scene.log).toEqual(['attempt', 'remind']);
    await advance(200);
    expect(scene.log).toEqual(['attempt', 'remind', 'attempt']);
  });

  it('a sleep that lost a race does not end a backoff', async () => {
    await start((step) => Promise.race([step('a', limited), step.sleep('won', 2000), step.sleep('lost', 4000)]));
    expect(await advance(50_000)).toMatchObject({ state: 'open', token: 2 });
  });

  it("an operator's retry overrides retryAfterMs, both during and after the attempt", async () => {
    const store = storeWith(releasesClaim, () => otherCoordinator().operator.retry('t'));
    const { operator } = await start((step) => step('a', limited), {}, { store, pollMs: 100 });
    await advance(200);
    await operator.retry('t');
    await advance(200);
    expect(scene.log).toHaveLength(3);
  });

  it("an operator's retry during an attempt skips the next backoff only", async () => {
    await start(failingStep, LONG_BACKOFF, {
      store: storeWith(releasesClaim, () => otherCoordinator().operator.retry('t')),
    });
    await advance(3 * HOUR);
    expect(scene.log).toHaveLength(2);
  });

  it.each([
    ...['unknown-function', 'unknown-command', 'command-unavailable', 'version-differs'].map(
      (code) => new QuorateError(code, 'old'),
    ),
    new QuorateError('not-supported', 'old', { cause: new QuorateError('unknown-function', 'old') }),
  ])('retries a step after $code, which can occur during a rolling release', async (error) => {
    await start((step) => step('new', vi.fn().mockRejectedValueOnce(error)));
    expect((await advance(200)).state).toBe('committed');
  });
});

describe('an abort by an operator whose store sends no wake-ups', () => {
  it.each(['before', 'after'])('takes effect at the next poll if a sleep begins %s its write', async (when) => {
    await start(async (step) => {
      await step('reserve', delay(100), { undo: scene.logAction('release') });
      await step.sleep('long', DAY);
    });
    const store = storeWith(({ state }) => state === 'aborting', delay(when === 'before' ? 200 : 0));
    await scene.settle(scene.open([], { ...SLOW, store }).operator.abort('t'));
    expect([(await advance(2 * HOUR)).state, scene.log]).toEqual(['aborted', ['release']]);
  });

  it.each([
    ['before', 0],
    ['during', 150],
  ])("prevents a step's retry if it is stored %s the backoff", async (_, abortAfterMs) => {
    const fail = () => delay(100)().then(failsWith(new Error('away')));
    await start((step) => step('away', fail), { firstPauseMs: 400, maxPauseMs: 400 });
    await scene.clock.run(abortAfterMs);
    await scene.open([], { ...SLOW, store: dyingStore(scene.store, Infinity) }).operator.abort('t');
    expect([(await advance(5 * HOUR)).state, scene.log]).toEqual(['aborted', ['attempt']]);
  });
});
