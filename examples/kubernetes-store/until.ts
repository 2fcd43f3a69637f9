import { setTimeout as sleep } from 'node:timers/promises';
import { ExampleError } from '../helpers/errors.ts';

/** Long enough for an API server to start on a busy machine. */
const TIMEOUT_MS = 120_000;
const POLL_MS = 50;

/**
 * Polls until `poll` returns something other than `false` or `undefined`. Errors are retried.
 *
 * @throws ExampleError after two minutes
 */
export async function until<Value>(
  description: string,
  poll: () => Value | false | undefined | Promise<Value | false | undefined>,
): Promise<Value> {
  let reason = '';
  for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await sleep(POLL_MS)) {
    try {
      const value = await poll();
      if (value !== false && value !== undefined) return value;
    } catch (error) {
      reason = `: ${(error as Error).message}`;
    }
  }
  throw new ExampleError(`waited ${TIMEOUT_MS / 1000} s for ${description}${reason}`);
}
