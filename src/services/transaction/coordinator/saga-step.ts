/** Builds the `step` function that a saga receives. It validates each call, and passes it to the saga's execution. */
import { ClosedError, InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Warner } from '../../../core/report.ts';
import { checkName } from '../../../engines/sql/table.ts';
import type { ChildCall } from './children.ts';
import { encodeInput } from './results.ts';
import type { AnySaga, ChildOptions, FunctionStepOptions, SagaStep } from './saga.ts';
import type { SagaSelectOptions } from './select.ts';
import { checkStepName } from './step.ts';
import { checkEventNames, checkSelect, checkWait, CLOSE_INBOX, type Wait } from './wait-call.ts';

/** The resolvers of one step or wait. */
export interface StepCall {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Receives a saga function's calls after their arguments have been validated. */
export interface SagaStepHost {
  step(call: StepCall, name: string, action: unknown, options: FunctionStepOptions<unknown>, child?: ChildCall): void;
  wait(call: StepCall, wait: Wait): void;
  /** @param input - the encoded input of the next run */
  continueAsNew(input: string): void;
}

/** Creates the first argument of a saga's function. */
export function createSagaStep(host: SagaStepHost, version: number, warner: Warner): SagaStep {
  let isInboxClosed = false;
  const waitForEvent = (call: StepCall, wait: Wait): void => {
    if (isInboxClosed) throw new ClosedError('the inbox of the saga');
    host.wait(call, wait);
  };
  const step = (name: string, action: unknown, options: FunctionStepOptions<unknown> = {}) =>
    createStepPromise((call) => {
      checkStepName(name);
      checkOptionKeys('step', options, 'pivot maxAttempts timeoutMs isFinal undo cancelOn', warner);
      const { timeoutMs = Infinity, cancelOn, pivot } = options;
      if (timeoutMs !== Infinity) checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
      if (cancelOn !== undefined) checkEventNames('cancelOn', cancelOn);
      if (cancelOn !== undefined && pivot === true)
        throw new InvalidOptionError('cancelOn', cancelOn, 'absent for a pivot, which cannot be undone');
      host.step(call, name, action, options);
    });
  return Object.assign(step, {
    version,
    child: (name: string, definition: AnySaga, input?: unknown, options: ChildOptions<unknown> = {}) =>
      createStepPromise((call) => {
        checkStepName(name);
        const { id, undo } = checkOptionKeys('child', options, 'id undo', warner);
        if (id !== undefined) checkName('id', id);
        const child = { definition, id, input: encodeInput(input) };
        host.step(call, name, () => {}, undo === undefined ? {} : { undo }, child);
      }),
    sleep: (name: string, ms: number) => createStepPromise((call) => host.wait(call, checkWait('sleep', name, ms))),
    event: (name: string, options: { readonly timeoutMs?: number } = {}) =>
      createStepPromise((call) => {
        const { timeoutMs = Infinity } = checkOptionKeys('event', options, 'timeoutMs', warner);
        waitForEvent(call, checkWait('event', name, timeoutMs));
      }),
    select: (options: SagaSelectOptions) =>
      createStepPromise((call) => {
        checkOptionKeys('select', options, 'events timeoutMs untilAgeMs', warner);
        const resolve = (events: unknown): void => call.resolve((events as unknown[])[0] ?? null);
        waitForEvent({ ...call, resolve }, checkSelect(options));
      }),
    closeInbox: () =>
      createStepPromise((call) => {
        isInboxClosed = true;
        host.wait(call, CLOSE_INBOX);
      }),
    continueAsNew: (input: unknown) => createStepPromise(() => host.continueAsNew(encodeInput(input))),
  }) as SagaStep;
}

/**
 * Creates the promise for a step or wait, and passes its resolvers to `begin`. If `begin` throws, the promise rejects.
 */
function createStepPromise(begin: (call: StepCall) => void): Promise<unknown> {
  const promise = new Promise((resolve, reject) => begin({ resolve, reject }));
  promise.catch(() => {}); // the saga function may await it later
  return promise;
}
