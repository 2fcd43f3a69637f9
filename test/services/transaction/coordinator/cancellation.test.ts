import { describe, expect, it, vi } from 'vitest';
import { isQuorateError } from '../../../../src/entries/core.ts';
import { saga, type StepContext } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const cancelOn = ['cancel'];
const untilAborted = ({ signal }: StepContext) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

describe('a step with `cancelOn`', () => {
  it.each(['the same', 'another'])('is stopped and compensated by an event from %s process', async (which) => {
    const [scene, stopped] = [new Scene(), vi.fn()];
    const work = (context: StepContext) => untilAborted(context).finally(stopped);
    const job = saga('job', (step) => step('export', work, { cancelOn, undo: scene.logAction('undo') }));
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await scene.clock.run(100);
    await (which === 'another' ? scene.open([]) : sagas).send('j', 'cancel');
    const cause = { code: 'cancelled', details: { event: 'cancel' } };
    await expect(scene.settle(sagas.result('j'), 2000)).rejects.toMatchObject({ cause });
    expect([stopped.mock.calls.length, scene.log, scene.problems]).toEqual([1, ['undo'], []]);
  });

  it('does not begin if the event is already in the inbox', async () => {
    const scene = new Scene();
    const job = saga('job', async (step) => {
      await step('first', () => sagas.send('j', 'cancel'), { cancelOn: ['other'] });
      await step('second', scene.logAction('second'), { cancelOn, undo: scene.logAction('undo') });
    });
    const sagas = scene.open([job]);
    await expect(scene.settle(sagas.run(job, 'j'))).rejects.toMatchObject({ step: 'second' });
    expect(scene.log).toEqual([]);
  });

  it('is cancelled with its parallel steps, has the same result on replay, and leaves the event to `select`', async () => {
    const scene = new Scene();
    const job = saga('job', async (step) => {
      const parts = await Promise.allSettled(['a', 'b'].map((name) => step(name, untilAborted, { cancelOn })));
      const { value } = await step.select({ events: ['cancel'] });
      await step.sleep('replay', 60_000);
      const codes = parts.map((part) => part.status === 'rejected' && isQuorateError(part.reason, 'cancelled'));
      return [codes, value, await step('next', () => 'ran', { cancelOn })];
    });
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await scene.clock.run(100);
    await sagas.send('j', 'cancel', 'by ann');
    expect(await scene.settle(sagas.result('j'))).toEqual([[true, true], 'by ann', 'ran']);
    expect(scene.problems).toEqual([]);
  });

  it('counts its event as read after a replay', async () => {
    const scene = new Scene();
    const job = saga('job', async (step) => {
      await step('export', untilAborted, { cancelOn }).catch(() => {});
      await step.sleep('replay', 60_000);
    });
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await sagas.send('j', 'cancel');
    await scene.settle(sagas.result('j'));
    expect(scene.problems).toEqual([]);
  });

  it('does not pass its event to the next run', async () => {
    const scene = new Scene();
    const job = saga('job', (step, isFirst: boolean) =>
      step('export', isFirst ? untilAborted : () => 'ran', { cancelOn }).catch(
        () => isFirst && step.continueAsNew(false),
      ),
    );
    const sagas = scene.open([job]);
    await sagas.start(job, 'j', true);
    await sagas.send('j', 'cancel');
    expect(await scene.settle(sagas.result('j'))).toBe('ran');
  });

  it.each([
    ['short', 900],
    ['long', 600_000],
  ])('is cancelled at once during a %s backoff', async (_, pauseMs) => {
    const [scene, fail] = [new Scene(), vi.fn(() => Promise.reject(new Error('down')))];
    const job = saga('job', (step) => step('export', fail, { cancelOn }), { firstPauseMs: pauseMs });
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await scene.clock.run(100);
    await sagas.send('j', 'cancel');
    await expect(scene.settle(sagas.result('j'), 300)).rejects.toMatchObject({ cause: { code: 'cancelled' } });
    expect(fail).toHaveBeenCalledOnce();
  });

  it.each(['throws', 'returns'])('is compensated only after it has stopped, if it then %s', async (how) => {
    const scene = new Scene();
    const work = async (context: StepContext) => {
      await untilAborted(context).catch(() => {});
      await new Promise<void>((resolve) => scene.clock.after(2000, resolve));
      scene.log.push('file closed');
      if (how === 'throws') throw new Error('stopped');
    };
    const job = saga('job', (step) => step('export', work, { cancelOn, undo: scene.logAction('file deleted') }));
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await scene.clock.run(100);
    await sagas.send('j', 'cancel');
    await expect(scene.settle(sagas.result('j'), 3000)).rejects.toMatchObject({ cause: { code: 'cancelled' } });
    await scene.clock.run(3000);
    expect(scene.log).toEqual(['file closed', 'file deleted']);
  });

  it('is compensated again if it ignores its signal and succeeds', async () => {
    const [scene, undo] = [new Scene(), vi.fn()];
    const slow = () => new Promise((resolve) => scene.clock.after(20_000, () => resolve('file')));
    const job = saga('job', (step) => step('export', slow, { cancelOn, undo }));
    const sagas = scene.open([job]);
    await sagas.start(job, 'j');
    await scene.clock.run(100);
    await sagas.send('j', 'cancel');
    await scene.clock.run(30_000);
    expect(undo.mock.calls.map(([result]) => result as unknown)).toEqual([undefined, 'file']);
  });

  it.each([{ cancelOn: [] }, { cancelOn, pivot: true }])('rejects the options %j', async (options) => {
    const scene = new Scene();
    const job = saga('job', (step) => step('export', () => {}, options));
    await expect(scene.settle(scene.open([job]).run(job, 'j'))).rejects.toThrow('cancelOn');
  });
});

it('a `select` with `timeoutMs: 0` does not read the history if no event is stored', async () => {
  const scene = new Scene();
  const get = vi.spyOn(scene.store, 'get');
  const job = saga('job', async (step) => {
    for (let round = 0; round < 20; round++) await step.select({ events: ['cancel'], timeoutMs: 0 });
  });
  await scene.settle(scene.open([job]).run(job, 'j'));
  expect(get.mock.calls.length).toBeLessThan(3);
});
