import { expect, it } from 'vitest';
import { isOwnTimeout, rejectWithCallerStack } from '../../src/core/caller-stack.ts';
import { ClosedError, TimeoutError } from '../../src/core/errors.ts';

it("`isOwnTimeout` accepts only a timeout that is not the signal's reason", () => {
  const error = new TimeoutError('a call', 1);
  expect(isOwnTimeout(error, undefined)).toBe(true);
  expect(isOwnTimeout(error, AbortSignal.abort(error))).toBe(false);
  expect(isOwnTimeout(new ClosedError('a store'), undefined)).toBe(false);
});

it('`rejectWithCallerStack` adds the function that awaits the call', async () => {
  const error = new Error('late');
  async function placeOrder(): Promise<void> {
    await new Promise((resolve) => setImmediate(() => resolve(rejectWithCallerStack(error))));
  }
  await expect(placeOrder()).rejects.toBe(error);
  expect(error.stack).toContain('placeOrder');
});
