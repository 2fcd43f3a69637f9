import { beforeEach, describe, expect, it } from 'vitest';
import { withUnknownOutcome } from '../../../../src/core/outcome.ts';
import { httpStatusOf, QuorateError } from '../../../../src/entries/core.ts';
import { RequestError } from '../../../../src/entries/rpc.ts';
import { FinalError, saga, type AnySaga } from '../../../../src/entries/transaction.ts';
import { Scene } from './scene.ts';

let scene: Scene;
beforeEach(() => void (scene = new Scene()));

const errorOf = (definition: AnySaga) =>
  scene.settle(
    scene
      .open([definition])
      .run(definition as never, 't')
      .catch((error: unknown) => error),
  );

describe.each(['function', 'custom branch'])('a step that is a %s', (kind) => {
  const failing = (error: Error) => {
    const [run, undo] = [() => Promise.reject(error), scene.logAction('undo')];
    return saga('s', (step) => (kind === 'function' ? step('s', run, { undo }) : step('s', { run, cancel: undo })));
  };

  it('is compensated if it passes on the refusal of a nested call', async () => {
    expect(await errorOf(failing(new QuorateError('not-found', 'no such item')))).toMatchObject({
      code: 'transaction-aborted',
      outcome: 'failed',
      cause: { code: 'not-found', outcome: 'unknown' },
    });
    expect(scene.log).toEqual(['undo']);
  });

  it.each([new FinalError('no'), new RequestError('sold-out', 'no'), new QuorateError('id-reused', 'no')])(
    'is not compensated after $code',
    async (error) => {
      expect(await errorOf(failing(error))).toMatchObject({ cause: { code: error.code, outcome: 'failed' } });
      expect(scene.log).toEqual([]);
    },
  );
});

it('a pivot aborts at its first attempt if the service has passed on a refusal', async () => {
  const refusal = withUnknownOutcome(new RequestError('declined', 'no'), { staysRefusal: true });
  const pay = () => (scene.log.push('pay'), Promise.reject(refusal));
  expect(await errorOf(saga('s', (step) => step('pay', pay, { pivot: true })))).toMatchObject({
    code: 'transaction-aborted',
  });
  expect(scene.log).toEqual(['pay']);
});

describe('a saga that aborts after a step without a compensation', () => {
  const refuse = () => Promise.reject(new FinalError('no'));

  it.each([
    ['has succeeded', () => 'sent', 'unknown'],
    ['has passed on a refusal', () => Promise.reject(new QuorateError('not-found', 'no')), 'unknown'],
    ['was refused by its own error', refuse, 'failed'],
  ])('%s ends with the matching outcome, and stays a refusal', async (_, mail, outcome) => {
    const error = await errorOf(
      saga('s', (step) => step('mail', mail as () => unknown).then(() => step('pay', refuse))),
    );
    expect(error).toMatchObject({ code: 'transaction-aborted', outcome });
    expect(httpStatusOf(error)).toBe(422);
  });
});
