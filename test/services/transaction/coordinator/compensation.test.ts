import { beforeEach, describe, expect, it } from 'vitest';
import { FinalError, saga, type StepContext } from '../../../../src/entries/transaction.ts';
import { dyingStore, Scene } from './scene.ts';

const MINUTE = 60_000;
let scene: Scene;
beforeEach(() => void (scene = new Scene()));
const sleep = (ms: number) => new Promise<void>((resolve) => scene.clock.after(ms, resolve));
const fail = () => Promise.reject(new Error('status 503'));

describe('the compensation of a failed step', () => {
  const retrying = (secondName: string, undo: () => unknown) =>
    saga('s', async (step) => {
      await step('reserve', fail, { maxAttempts: 1, undo }).catch(() => {});
      await step(secondName, scene.logAction('second'));
    });

  it.each(['reserve', 'reserve again'])('runs once, before the next step "%s"', async (name) => {
    const definition = retrying(name, () => sleep(2000).then(scene.logAction('undo')));
    await scene.settle(scene.open([definition]).run(definition, 't'));
    expect(scene.log).toEqual(['undo', 'second']);
  });

  it.each([
    ['fails', fail],
    ['hangs', () => new Promise(() => {})],
  ])('blocks only a later step of the same name while the compensation %s', async (_, undo) => {
    for (const [name, log] of [
      ['reserve', []],
      ['fallback', ['second']],
    ] as const) {
      scene = new Scene();
      const definition = retrying(name, undo);
      await scene.open([definition]).start(definition, 't');
      await scene.clock.run(MINUTE);
      expect(scene.log).toEqual(log);
    }
  });
});

describe('abort from another process', () => {
  async function abortDuring(run: (context: StepContext) => Promise<unknown>): Promise<void> {
    const definition = saga('s', (step) => step('create', run, { undo: scene.logAction('undo') }));
    await scene.open([definition]).start(definition, 't');
    await scene.clock.run(1500);
    await scene.open([definition], { store: dyingStore(scene.store, Infinity), random: () => 0.5 }).operator.abort('t');
  }

  it('stops a running step before its compensation, without waiting for the lease', async () => {
    await abortDuring(async ({ signal }) => {
      while (!signal.aborted) await sleep(1000);
      scene.log.push('stopped');
    });
    await scene.clock.run(4000);
    expect(scene.log).toEqual(['stopped', 'undo']);
  });

  it('compensates again if the step ignores its signal and succeeds', async () => {
    await abortDuring(() => sleep(MINUTE).then(scene.logAction('created')));
    await scene.clock.run(2 * MINUTE);
    expect(scene.log).toEqual(['undo', 'created', 'undo']);
  });
});

describe('the error of an aborted saga', () => {
  it.each([
    ['unknown', 'times out without a compensation', () => sleep(9000), {}],
    ['failed', 'times out and is compensated', () => sleep(9000), { undo() {} }],
    ['failed', 'is refused', () => Promise.reject(new FinalError('declined')), {}],
  ])('has the outcome %s if a step %s', async (outcome, _, pay, options) => {
    const definition = saga('s', (step) => step('pay', pay, { timeoutMs: 2000, ...options }));
    await expect(scene.settle(scene.open([definition]).run(definition, 't'))).rejects.toMatchObject({
      code: 'transaction-aborted',
      outcome,
    });
  });

  it('has a cause with the class and fields of a listed error, in another process', async () => {
    class SoldOut extends Error {
      readonly item = 'tea';
    }
    const definition = saga('s', () => Promise.reject(new SoldOut('sold out')), { errors: { SoldOut } });
    scene.open([definition]);
    const { cause } = await scene.settle(
      scene
        .open([])
        .run(definition, 't')
        .catch((error: unknown) => error as Error),
    );
    expect(cause).toBeInstanceOf(SoldOut);
    expect(cause).toMatchObject({ item: 'tea', code: 'failed' });
  });
});

describe('a retrying step', () => {
  it('neither delays a parallel chain of steps, nor waits for its end', async () => {
    const definition = saga('s', (step) => {
      const crm = step('crm', () => (scene.clock.now() < 2 * MINUTE ? fail() : scene.log.push('crm')));
      const chain = async () => {
        for (let index = 0; index < 15; index++) await step('pack', () => sleep(20_000));
        await step('ship', () => scene.log.push(`ship at ${scene.clock.now()}`));
      };
      return Promise.all([crm, chain()]);
    });
    await scene.settle(scene.open([definition]).run(definition, 't'));
    expect(scene.log).toEqual(['crm', 'ship at 300000']);
  });
});

describe('parallel steps that both retry', () => {
  it('each keep their own backoff', async () => {
    const limited = (name: string, retryAfterMs: number) => () => {
      scene.log.push(name);
      if (scene.clock.now() < retryAfterMs) throw Object.assign(new Error('status 429'), { retryAfterMs });
    };
    const definition = saga('s', (step) =>
      Promise.all([step('crm', limited('crm', 60 * MINUTE)), step('ship', limited('ship', 5000))]),
    );
    await scene.open([definition]).start(definition, 't');
    await scene.clock.run(MINUTE);
    expect(scene.log).toEqual(['crm', 'ship', 'ship']);
  });
});

describe('a slow compensation of a failed step', () => {
  it.each(['a retry', 'a sleep'])('neither delays %s, nor makes a finished saga time out', async (kind) => {
    const undo = () => sleep(5 * MINUTE).then(scene.logAction('undo'));
    const definition = saga(
      's',
      async (step) => {
        await step('reserve', fail, { maxAttempts: 1, undo }).catch(() => {});
        if (kind === 'a sleep') await step.sleep('rest', 20_000);
        await step('fallback', () => (scene.clock.now() < 20_000 ? fail() : scene.log.push('fallback')));
      },
      { timeoutMs: 2 * MINUTE },
    );
    await scene.settle(scene.open([definition]).run(definition, 't'));
    expect(scene.log).toEqual(['fallback', 'undo']);
  });
});

describe('the compensation of a timed-out step', () => {
  it('runs once, after the failure is stored and before the next step that has a compensation', async () => {
    const undo = async () => {
      const { steps } = (await scene.store.get('t'))!;
      scene.log.push(steps.some(({ name }) => name === 'reserve') ? 'undo' : 'undo too early');
    };
    const definition = saga('s', async (step) => {
      await step('reserve', () => new Promise(() => {}), { timeoutMs: 100, undo }).catch(() => {});
      await step('again', scene.logAction('again'), { undo() {} });
      await step.sleep('rest', 5000);
    });
    await scene.settle(scene.open([definition]).run(definition, 't'));
    expect(scene.log).toEqual(['undo', 'again']);
  });
});

describe('a step that succeeds late', () => {
  const create = () => sleep(20_000).then(scene.logAction('created'));

  it.each([
    ['its own timeout', { timeoutMs: 100 }, {}],
    ['the timeout of its saga', {}, { timeoutMs: 100 }],
  ])('is compensated again after %s', async (_, stepOptions, sagaOptions) => {
    const definition = saga(
      's',
      async (step) => {
        await step('create', create, { undo: scene.logAction('undo'), ...stepOptions }).catch(() => {});
        await step('fallback', () => {}, { undo() {} });
      },
      sagaOptions,
    );
    await scene.open([definition]).start(definition, 't');
    await scene.clock.run(MINUTE);
    expect(scene.log).toEqual(['undo', 'created', 'undo']);
  });

  it('is not compensated if another worker has taken the saga over', async () => {
    const definition = saga('s', (step) =>
      Promise.all([step('create', create, { undo: scene.logAction('undo') }), step('other', () => sleep(5000))]),
    );
    const store = { ...dyingStore(scene.store, Infinity), renew: () => new Promise<never>(() => {}) };
    await scene.open([definition], { store, leaseMs: 1000 }).start(definition, 't');
    await scene.settle(scene.open([definition], { random: () => 0.5 }).result('t'));
    expect(scene.log).toEqual(['created', 'created']);
  });
});
