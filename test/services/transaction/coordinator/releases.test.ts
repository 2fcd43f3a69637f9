import { beforeEach, describe, expect, it } from 'vitest';
import { FinalError, saga, type AnySaga } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const MINUTE = 60_000;
let scene: Scene;
beforeEach(() => void (scene = new Scene()));

/** Runs a worker for some minutes, and returns the transaction's state. */
async function deploy(definition: AnySaga, minutes: number) {
  const coordinator = scene.open([]);
  coordinator.work([definition]);
  await coordinator.start(definition, 't', 1);
  await scene.clock.run(minutes * MINUTE);
  await scene.settle(coordinator.close());
  return (await scene.store.get('t'))!.state;
}

describe('a new release whose saga function throws', () => {
  const release = (version: number, where?: string, error?: Error) =>
    saga(
      's',
      async (step) => {
        await step('charge', () => {}, { undo: scene.logAction('refund') });
        if (where === 'before') throw error!;
        await step.sleep('wait', 2 * MINUTE);
        if (where === 'after') throw error!;
      },
      { version },
    );

  it.each([
    [1, 'before', new Error('bug')],
    [2, 'before', new TypeError('bug')],
    [1, 'before', new FinalError('too early')],
    [1, 'after', new TypeError('bug')],
  ])(
    'pauses an open saga until the release is rolled back (version %i, throws %s the sleep)',
    async (version, where, error) => {
      await deploy(release(1), 1);
      expect(await deploy(release(version, where, error), 3)).toBe('open');
      expect(scene.problems).not.toEqual([]);
      expect([await deploy(release(1), 2), scene.log]).toEqual(['committed', []]);
    },
  );

  it('aborts an open saga if it throws a refusal after the replay', async () => {
    await deploy(release(1), 1);
    expect(await deploy(release(2, 'after', new FinalError('declined')), 3)).toBe('aborted');
  });
});

describe('the timeout of an open saga', () => {
  const release = (version: number, minutes: number) =>
    saga(
      's',
      async (step, round: number): Promise<void> => {
        await step.sleep('wait', 2 * MINUTE);
        return round === 3 ? undefined : step.continueAsNew(round + 1);
      },
      { version, timeoutMs: minutes * MINUTE },
    );

  it.each([
    [Infinity, 2, 3],
    [10, 2, 3],
    [10, 1, 3],
    [3, 1, 10],
  ])(
    'is the longer value when a timeout of %d minutes is redeployed in version %i as %i minutes',
    async (first, version, second) => {
      await deploy(release(1, first), 1);
      expect(await deploy(release(version, second), 7)).toBe('committed');
    },
  );

  it('is not raised by a new version', async () => {
    await deploy(release(1, 1.5), 1);
    expect(await deploy(release(2, 10), 7)).toBe('aborted');
  });

  it('is taken from the process that started the saga', async () => {
    await scene.open([]).start(release(1, 10), 't', 1);
    expect(await deploy(release(2, 3), 7)).toBe('committed');
  });
});

describe('an operator and a continueAsNew loop', () => {
  it('settles one stuck round without ending the loop, and sees the current input', async () => {
    const loop = saga('s', async (step, round: number) => {
      await step.sleep('month', round === 1 ? 0 : 60 * MINUTE);
      await step('seat', { run() {}, confirm: () => Promise.reject(new FinalError('gone')) });
      return step.continueAsNew(round + 1);
    });
    await deploy(loop, 1);
    const { operator } = scene.open([]);
    for (const _ of [1, 2]) await operator.settle('t');
    await deploy(loop, 1);
    expect(await operator.get('t')).toMatchObject({ state: 'open', problem: null, input: '{"value":2}' });
  });

  it('`abort` with `orNextRun` aborts the next run if the current run has passed its pivot', async () => {
    const loop = saga('s', async (step) => {
      await step('charge', scene.logAction('charge'), { pivot: true });
      await step.sleep('month', 2 * MINUTE);
      return step.continueAsNew(null);
    });
    await deploy(loop, 1);
    await scene.open([]).operator.abort('t', 'cancelled', { orNextRun: true });
    expect([await deploy(loop, 5), scene.log]).toEqual(['aborted', ['charge']]);
  });
});

describe('the timeout of a worker', () => {
  const release = (version: number, minutes: number) =>
    saga('s', (step) => step.sleep('wait', 6 * MINUTE), { version, timeoutMs: minutes * MINUTE });

  it('applies if the process that started the saga declares none', async () => {
    await scene.open([]).start(release(1, Infinity), 't', 1);
    expect(await deploy(release(1, 2), 3)).toBe('aborted');
  });

  it('stays raised when a new version follows', async () => {
    await deploy(release(1, 2), 1);
    await deploy(release(1, 10), 2);
    expect(await deploy(release(2, 10), 4)).toBe('committed');
  });
});

describe('a release that changes a select without a new version', () => {
  const release = (...selects: string[][]) =>
    saga('s', async (step) => {
      for (const events of selects) await step.select({ events, timeoutMs: 10 * MINUTE });
      await step('ship', scene.logAction('ship'));
    });

  it('does not replay the event of another select, and can be aborted', async () => {
    const web = scene.open([]);
    await web.start(release(), 't', 1);
    await web.send('t', 'ordered');
    await deploy(release(['ordered'], ['paid']), 1);
    await web.send('t', 'paid');
    expect([await deploy(release(['checked'], ['paid']), 1), scene.log]).toEqual(['open', []]);
    expect(scene.problems).not.toEqual([]);
    await web.operator.abort('t');
    expect(await deploy(release(['checked'], ['paid']), 1)).toBe('aborted');
  });

  it('wakes a waiting saga for an added name', async () => {
    await deploy(release(['paid']), 1);
    await scene.open([]).send('t', 'waived');
    expect(await deploy(release(['paid', 'waived']), 1)).toBe('committed');
  });
});

describe('an abort without orNextRun', () => {
  it('is refused after the pivot', async () => {
    const definition = saga('s', async (step) => {
      await step('charge', () => {}, { pivot: true });
      await step.sleep('month', 2 * MINUTE);
    });
    await deploy(definition, 1);
    await expect(scene.open([]).operator.abort('t')).rejects.toMatchObject({ code: 'decided' });
  });
});
