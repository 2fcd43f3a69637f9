import { describe, expect, it, vi } from 'vitest';
import { FinalError, saga, type SagaStep, type StepContext } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

const MINUTE = 60_000;
const refuse = () => Promise.reject(new FinalError('refused'));
const fail = () => Promise.reject(new Error('down'));
class SoldOut extends Error {}

it('a failing step is retried on time while a parallel step runs', async () => {
  const scene = new Scene();
  const notify = () => (scene.clock.now() < 10_000 ? fail() : scene.log.push('notified'));
  const job = saga('job', (step) =>
    Promise.all([step('notify', notify), step('transcode', () => new Promise(() => {}))]),
  );
  await scene.open([job]).start(job, 'j');
  await scene.clock.run(30_000);
  expect(scene.log).toEqual(['notified']);
});

it('a saga pauses if a bug is among the errors of `Promise.any`', async () => {
  const scene = new Scene();
  const job = saga('job', (step) => Promise.any([step('a', refuse), fail()]));
  await expect(scene.settle(scene.open([job]).run(job, 'j'))).rejects.toMatchObject({ code: 'needs-attention' });
});

it('a failing step needs attention even if its backoffs are short', async () => {
  const scene = new Scene();
  const job = saga('job', (step) => step('notify', fail), { maxPauseMs: 200 });
  await expect(scene.settle(scene.open([job]).run(job, 'j'), MINUTE)).rejects.toMatchObject({
    code: 'needs-attention',
  });
});

describe('compensations', () => {
  function start(undoSecond: (scene: Scene, context: StepContext) => unknown) {
    const scene = new Scene();
    const job = saga('job', async (step) => {
      await step('first', () => {}, { undo: scene.logAction('first') });
      const undo = async (_: unknown, context: StepContext) => (
        await undoSecond(scene, context),
        scene.log.push('second')
      );
      await step('second', () => {}, { undo });
      await step('third', refuse);
    });
    const sagas = scene.open([job]);
    void sagas.start(job, 'j');
    return { scene, sagas };
  }

  it('keep their order through a short outage', async () => {
    const { scene } = start(({ clock }) => clock.now() < 5000 && fail());
    await scene.clock.run(30_000);
    expect([scene.log, scene.problems]).toEqual([['second', 'first'], []]);
  });

  it.each([
    ['keeps failing', fail],
    ['is refused', refuse],
  ])('continue once one that %s has been reported', async (_, undo) => {
    const { scene } = start(undo);
    while (scene.log.length === 0) {
      expect(scene.problems).toEqual([]);
      await scene.clock.run(1000);
    }
    expect([scene.log, scene.problems[0]]).toEqual([['first'], expect.stringContaining('undoing second fails')]);
  });

  it('are reported if they hang, and interrupted by a retry', async () => {
    const signals: AbortSignal[] = [];
    const { scene, sagas } = start((_, { signal }) => signals.push(signal) === 1 && new Promise(() => {}));
    await scene.clock.run(6 * MINUTE);
    expect([scene.log, scene.problems.length]).toEqual([[], 1]);
    expect(await sagas.operator.list({ stuck: true })).toMatchObject([{ problem: /undoing second has not returned/ }]);
    await sagas.operator.retry('j');
    await scene.clock.run(10_000);
    expect([signals[0]!.aborted, (await scene.store.get('j'))?.state]).toEqual([true, 'aborted']);
  });

  it('keep their order if one is merely slow', async () => {
    const { scene } = start(({ clock }) => new Promise<void>((resolve) => clock.after(7 * MINUTE, resolve)));
    await scene.clock.run(8 * MINUTE);
    expect([scene.log, await scene.store.get('j')]).toMatchObject([['second', 'first'], { problem: null }]);
  });
});

describe('errors of a saga', () => {
  it.each<[string, (step: SagaStep) => unknown, number]>([
    ['a `FinalError`', refuse, 0],
    ['a listed class', () => Promise.reject(new SoldOut()), 0],
    ['a refused step', (step) => step('a', refuse), 0],
    ['a step whose error is final by `isFinal`', (step) => step('a', fail, { isFinal: () => true }), 0],
    ['the refusal of all steps in `Promise.any`', (step) => Promise.any([step('a', refuse), step('b', refuse)]), 0],
    ["a step's timeout", (step) => step('a', fail, { timeoutMs: 500 }), 0],
    ["the saga's timeout", (step) => step.sleep('a', MINUTE), 0],
    ['a step that has used up its attempts', (step) => step('a', fail, { maxAttempts: 2 }), 1],
  ])('%s aborts a saga', async (_, run, reports) => {
    const scene = new Scene();
    const job = saga('job', run, { errors: { SoldOut }, timeoutMs: 5000 });
    await expect(scene.settle(scene.open([job]).run(job, 'j'))).rejects.toMatchObject({ code: 'transaction-aborted' });
    expect(scene.problems).toHaveLength(reports);
  });

  it('a bug after a wait is reported, and the saga continues after a fix', async () => {
    const [scene, undo] = [new Scene(), vi.fn()];
    const release = (afterWait: () => string) => {
      const run = async (step: SagaStep) => {
        await step('charge', () => {}, { undo });
        return step.sleep('wait', 5000).then(afterWait);
      };
      return saga('order', run);
    };
    const buggy = release(() => (undefined as unknown as string).trim());
    const first = scene.open([buggy]);
    await first.start(buggy, 'o');
    await scene.clock.run(10_000);
    expect(scene.problems).toEqual([expect.stringContaining('trim')]);
    await first.close();
    scene.open([release(() => 'shipped')]);
    await scene.clock.run(2 * MINUTE);
    expect([(await scene.store.get('o'))?.state, undo.mock.calls.length]).toEqual(['committed', 0]);
  });
});
