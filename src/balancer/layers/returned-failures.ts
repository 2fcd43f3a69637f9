/** Lets retries and hedges treat a failure that `send` returns like one that it throws. */
import { discard, returnedFailureOf } from '../../core/calls/http-answers.ts';
import type { Send } from './attempts.ts';

/**
 * Runs the attempts of a request with a `send` that throws for a returned error or failed `Response`. If the last
 * attempt ends that way, the caller gets the value as `send` returned it. The bodies of other responses are cancelled.
 */
export async function withReturnedFailures<T>(send: Send<T>, run: (send: Send<T>) => Promise<T>): Promise<T> {
  /** The returned values, by the errors that stand for them. */
  const returned = new Map<unknown, T>();
  let hasEnded = false;
  const discardReturned = (): void => {
    for (const [error, value] of returned) if (error !== value) discard(value);
    returned.clear();
  };
  try {
    return await run(async (node, attempt) => {
      discardReturned();
      const value = await send(node, attempt);
      const failure = returnedFailureOf(value);
      if (failure === undefined) return value;
      returned.set(failure, value);
      if (hasEnded) discardReturned();
      throw failure;
    });
  } catch (error) {
    const value = returned.get(error);
    if (returned.delete(error)) return value!;
    throw error;
  } finally {
    hasEnded = true;
    discardReturned();
  }
}
