import { MalformedError, TimeoutError, type Clock } from '../../core/index.js';
import { onDeadline } from '../../waiting/index.js';

/** The header field with the time that the caller gives, in milliseconds. */
export const TIMEOUT = 'timeout-ms';

/** The longest time that it can say, 115 days. Without the field there is no limit. */
export const MAX_TIMEOUT = 9_999_999_999;

/** How much time a caller gives, in milliseconds. @throws MalformedError */
export function parseTimeout(text: string | null): number {
  if (text === null) return Infinity;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new MalformedError(`${TIMEOUT} must be a whole number of milliseconds`);
}

/** The answer, unless the time is up before, also when the handler goes on. */
export async function untilDeadline<T>(answer: T, timeoutMs: number, clock: Clock): Promise<Awaited<T>> {
  if (timeoutMs === Infinity) return await answer;
  let cancel = (): void => {};
  const late = new Promise<never>((_, reject) => {
    cancel = onDeadline(clock, timeoutMs, () => reject(new TimeoutError('the call', timeoutMs)));
  });
  return Promise.race([answer, late]).finally(cancel);
}
