import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/core/errors.ts';
import { waitForServer } from '../../../src/services/app/node/wait-for-server.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const unavailable = (message: string, code?: string) =>
  new QuorateError('database-unavailable', 'no connection', { cause: Object.assign(new Error(message), { code }) });

it.each([
  ['a refused connection', true, unavailable('refused', 'ECONNREFUSED')],
  ['an unreachable store', true, new QuorateError('unreachable', 'no answer')],
  ['a wrong password', false, unavailable('denied', '28P01')],
  ['a missing database', false, unavailable('missing', '3D000')],
  ['an untrusted certificate', false, unavailable('self-signed certificate')],
  ['a server without TLS', false, unavailable('The server does not support SSL connections')],
  ['a programming error', false, new TypeError('not a function')],
])('a starting app decides whether to reconnect after %s (retries: %s)', async (_, retries, error) => {
  const clock = new VirtualClock();
  const result = waitForServer({ clock }, vi.fn(async () => 'opened').mockRejectedValueOnce(error));
  const ended = vi.fn();
  result.then(ended, ended);
  await clock.run(1000);
  expect(ended).toHaveBeenCalledWith(retries ? 'opened' : error);
});

it.each([
  [{}, 30_000],
  [{ timeoutMs: 4000 }, 4000],
])('a starting app with the options %j gives up after %i ms', async (options, ms) => {
  const [clock, error, failed] = [new VirtualClock(9000), unavailable('refused'), vi.fn()];
  waitForServer({ ...options, clock }, () => Promise.reject(error)).catch(failed);
  await clock.run(ms - 1);
  expect(failed).not.toHaveBeenCalled();
  await clock.run(1001);
  expect(failed).toHaveBeenCalledWith(error);
});
