import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { retryUntilDone } from '../../../src/host/cluster/until-done.ts';

it('`retryUntilDone` reports each failure and retries, and `close()` aborts the in-flight attempt', async () => {
  const clock = new VirtualClock();
  const report = vi.fn();
  const attempt = vi.fn(
    (signal: AbortSignal) => new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve())),
  );
  attempt.mockRejectedValueOnce(new Error('first')).mockRejectedValueOnce(new Error('second'));
  const attempts = retryUntilDone(clock, attempt, report);
  await clock.run(5000);
  const closed = attempts.close();
  expect(attempt.mock.calls[2]?.[0].aborted).toBe(true);
  expect(report).toHaveBeenCalledTimes(2);
  await closed;
});
