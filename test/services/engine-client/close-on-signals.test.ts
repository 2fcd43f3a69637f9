import { expect, it, vi } from 'vitest';
import { closeOnSignals } from '../../../src/services/engine-client/node/close-on-signals.ts';

it('`closeOnSignals` installs signal handlers only with `stopOnSignals`, and removes them on close', async () => {
  const before = process.listenerCount('SIGTERM');
  const close = vi.fn(async () => {});
  closeOnSignals({ close }, {});
  const part = closeOnSignals({ close }, { stopOnSignals: true });
  const during = process.listenerCount('SIGTERM');
  await part.close();
  expect(during).toBeGreaterThan(0);
  expect(process.listenerCount('SIGTERM')).toBe(before);
  expect(close).toHaveBeenCalledOnce();
});
