import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/base/waiting/index.js';
import { awaitSession } from '../../../../src/services/coordination/recipes/shared-session.js';
import { Owners } from '../owners.js';

it.each([
  ['before', 500, 1],
  ['after', 1500, 2],
])('`awaitSession` returns a live session if the store answers %s the TTL has passed', async (_, delayMs, opened) => {
  const owners = new Owners();
  const client = owners.client();
  const openSession = vi
    .fn((ttlMs: number) => client.openSession(ttlMs))
    .mockImplementationOnce((ttlMs) => client.openSession(ttlMs).finally(() => sleep(owners.clock, delayMs)));
  const session = await owners.settled(awaitSession(owners.open({ openSession }), 1000));
  expect(() => session.requireValid()).not.toThrow();
  expect(openSession).toHaveBeenCalledTimes(opened);
});
