import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { Attempt } from '../../../src/traffic/rpc/attempts.ts';
import { QueueRetries } from '../../../src/traffic/rpc/queue-retries.ts';

it('calls refused as `overloaded` retry one at a time, and reject with that error if they time out while waiting', async () => {
  const [clock, refusal] = [new VirtualClock(), new QuorateError('overloaded', 'full')];
  const send = vi.fn(() => Promise.reject(refusal));
  const retries = new QueueRetries(clock, send);
  const attempts = Array.from({ length: 100 }, () => ({ to: 'a', call: {}, leftMs: 90 }) as Attempt);
  const sendAll = () => Promise.all(attempts.map((attempt) => retries.request(attempt).catch((error) => error)));
  await sendAll();
  const [errors] = await Promise.all([sendAll(), clock.run(100)]);
  expect(send).toHaveBeenCalledTimes(105);
  expect(new Set(errors)).toEqual(new Set([refusal]));
});
