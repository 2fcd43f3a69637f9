import pRetry, { type Options } from 'p-retry';
import { causesOf } from '../../core/reason.ts';

/** Whether an error, or one of its causes, says that the process or the system has no free file descriptor. */
export function lacksDescriptors(error: unknown): boolean {
  return causesOf(error).some(({ code }: NodeJS.ErrnoException) => code === 'EMFILE' || code === 'ENFILE');
}

/** A shortage that lasts for more than a minute is a leak or too low a limit, and waiting would only hide it. */
const RETRY: Options = {
  retries: Number.POSITIVE_INFINITY,
  maxRetryTime: 60_000,
  minTimeout: 5,
  maxTimeout: 250,
  shouldRetry: ({ error }) => lacksDescriptors(error),
};

/**
 * Runs an operation that needs a file descriptor, and repeats it while none is free. Such a failure changes nothing on
 * the disk, and a spike of connections is enough to cause it, so it must not fail a journal.
 */
export async function withDescriptor<Result>(operation: () => Promise<Result>): Promise<Result> {
  try {
    return await operation();
  } catch (error) {
    if (!lacksDescriptors(error)) throw error;
    return pRetry(operation, RETRY);
  }
}
