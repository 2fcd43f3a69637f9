import { expect, it, vi } from 'vitest';
import { processWarner } from '../../../../src/core/report.ts';
import { createSagaStep, type StepCall } from '../../../../src/services/transaction/coordinator/saga-step.ts';
import type { SagaStep } from '../../../../src/services/transaction/coordinator/saga.ts';
import { nextTurn } from '../../../support/next-turn.ts';

const action = () => 1;

/** A `step` function whose calls resolve with the arguments that reach the execution. */
function setup() {
  const echo = vi.fn((call: StepCall, ...values: unknown[]) => call.resolve(values));
  const continueAsNew = vi.fn();
  return { echo, continueAsNew, step: createSagaStep({ step: echo, wait: echo, continueAsNew }, 3, processWarner) };
}

it('steps and waits reach the execution with their arguments and defaults', async () => {
  const { step, echo } = setup();
  const steps = [step('pay', action), step('ship', action, { timeoutMs: 1.5 })];
  const waits = [step.sleep('pause', 5), step.event('paid'), step.event('sent', { timeoutMs: 7 })];
  expect(echo).toHaveBeenCalledTimes(5);
  expect(await Promise.all([...steps, ...waits])).toEqual([
    ['pay', action, {}],
    ['ship', action, { timeoutMs: 1.5 }],
    [{ type: 'sleep', name: 'pause', ms: 5 }],
    [{ type: 'event', name: 'paid', ms: Infinity }],
    [{ type: 'event', name: 'sent', ms: 7 }],
  ]);
});

it.each<[string, (step: SagaStep) => Promise<unknown>]>([
  ['a step with a reserved name', (step) => step('~run', action)],
  ['a step with a timeout of 0', (step) => step('pay', action, { timeoutMs: 0 })],
  ['an endless sleep', (step) => step.sleep('pause', Infinity)],
])('%s rejects, and may be awaited later', async (_, call) => {
  const promise = call(setup().step);
  await nextTurn();
  await expect(Promise.race([promise, nextTurn()])).rejects.toMatchObject({ code: 'invalid-option' });
});

it('`continueAsNew` passes on its encoded input, and does not return', async () => {
  const { step, continueAsNew } = setup();
  expect(await Promise.race([step.continueAsNew(5), nextTurn().then(() => 'pending')])).toBe('pending');
  expect(continueAsNew.mock.calls).toEqual([['{"value":5}']]);
});
