import { expect, it } from 'vitest';
import { asInterruption, asRefusal, isCausedByAbort, throwIfInterrupted } from '../../src/core/interruption.ts';
import { ClosedError, TimeoutError } from '../../src/entries/core.ts';

it.each([new Error('stopped'), new TimeoutError('the store', 5), 'stopped', null, undefined])(
  'a reason that does not say failed is neither converted nor changed: %s',
  (reason) => {
    const keysBefore = Reflect.ownKeys(Object(reason) as object);
    expect(asInterruption(reason)).toBe(reason);
    expect(asRefusal(reason)).toBe(reason);
    expect(Reflect.ownKeys(Object(reason) as object)).toEqual(keysBefore);
  },
);

it('`throwIfInterrupted` throws the original error, and only if the signal has aborted', () => {
  throwIfInterrupted(undefined);
  throwIfInterrupted(new AbortController().signal);
  const signal = AbortSignal.abort(asInterruption(new ClosedError('the store')));
  expect(() => throwIfInterrupted(signal)).toThrow(expect.objectContaining({ code: 'closed', outcome: 'failed' }));
});

it('`isCausedByAbort` recognises the reason with either outcome, also as a cause, and no other error', () => {
  const original = new ClosedError('the store');
  const signal = AbortSignal.abort(asInterruption(original));
  const errors = [signal.reason, original, new Error('wrapped', { cause: original }), new ClosedError('the store')];
  expect(errors.map((error) => isCausedByAbort(error, signal))).toEqual([true, true, true, false]);
  expect(isCausedByAbort(undefined, new AbortController().signal)).toBe(false);
});
