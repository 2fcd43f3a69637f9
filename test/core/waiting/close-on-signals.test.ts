import { expect, it, vi } from 'vitest';
import { closeOnSignals } from '../../../src/core/waiting/close-on-signals.ts';

it.each([
  [undefined, 1],
  [true, 1],
  [false, 0],
])('with `stopOnSignals: %s`, a part adds %i signal listeners until it closes', async (stopOnSignals, added) => {
  const before = process.listenerCount('SIGTERM');
  const close = vi.fn(async () => {});
  const part = closeOnSignals({ close }, stopOnSignals === undefined ? {} : { stopOnSignals });
  const during = process.listenerCount('SIGTERM');
  await part.close();
  expect([during, process.listenerCount('SIGTERM')]).toEqual([before + added, before]);
  expect(close).toHaveBeenCalledOnce();
});
