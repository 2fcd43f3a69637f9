import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, CookieSessions } from 'quorate/balancer/layers';

describe('CookieSessions under ConnectionLimits', () => {
  it('uses a free draining server while other requests fill the queue', async () => {
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, maxQueued: 1 });
    limits.add('a', 0);
    limits.add('b');
    const sessions = new CookieSessions(limits, { name: 'S' });
    const running = limits.pick();
    const queued = sessions.acquire({ headers: {} });
    expect((await sessions.acquire({ headers: { cookie: 'S=a' } })).node).toBe('a');
    running.done();
    expect((await queued).node).toBe('b');
    await limits.close();
  });
});
