import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { CircuitBreaker, Retry } from 'quorate/resilience';

it('`Retry` repeats a task that returns an error, and gives the caller the last one', async () => {
  const error = new Error('down');
  const task = vi.fn(() => error);
  expect(await new Retry({ idempotent: true, backoffMs: 0 }).run(task)).toBe(error);
  expect(task).toHaveBeenCalledTimes(3);
});

it('`CircuitBreaker` opens for a task that returns errors', async () => {
  const breaker = new CircuitBreaker();
  const runMany = async () => {
    for (let call = 0; call < 200; call++) await breaker.run(() => new Error('down'));
  };
  await expect(runMany()).rejects.toMatchObject({ code: 'circuit-open' });
});

it('`Retry` repeats a 503 from `node:http`, and destroys each response that it replaces', async () => {
  const responses = [503, 200].map((statusCode) => Object.assign(Readable.from([]), { statusCode }));
  const remaining = [...responses];
  await new Retry({ idempotent: true, backoffMs: 0 }).run(() => remaining.shift());
  expect([remaining, responses.map(({ destroyed }) => destroyed)]).toEqual([[], [true, false]]);
});
