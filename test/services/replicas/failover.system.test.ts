import { describe, expect, it } from 'vitest';
import { pause, QuorateError } from '../../../src/entries/core.ts';
import { openRouterFixture } from './router-fixture.ts';

/**
 * Session `kept` makes a write that reaches `b`, and session `lost` a write that does not. Then `b` is promoted and
 * accepts more writes, unknown to `a`.
 */
async function afterLossyFailover() {
  const world = await openRouterFixture();
  const { a, b, router, write, polled } = world;
  const [kept, lost] = [router.session(), router.session()];
  await write(kept);
  b.catchUp(a);
  await write(lost);
  b.promote();
  b.writes += 10;
  await polled();
  return { ...world, kept, lost };
}

describe('after a failover', () => {
  it('writes go to the server with the highest timeline, and the former primary is reported once', async () => {
    const { router, write, errors, polled } = await afterLossyFailover();
    expect(await write()).toBe('b');
    await polled();
    expect(router.status()).toMatchObject({ primary: 'b', failovers: 1 });
    expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining('a is a former primary')]);
  });

  it('a former primary is reported when it returns from an outage', async () => {
    const { a, b, errors, polled } = await openRouterFixture();
    a.state = 'refusing';
    b.promote();
    await polled();
    a.state = 'up';
    await polled();
    expect(errors.at(-1)!.message).toContain('a is a former primary');
  });

  it('a former primary is reported again when it becomes a replica on its old timeline', async () => {
    const { a, errors, polled } = await afterLossyFailover();
    a.isPrimary = false;
    await polled();
    await polled();
    expect(errors.slice(1).map(({ message }) => message)).toEqual([expect.stringContaining('a shows timeline 1')]);
  });

  it("a lost write causes `session-lost` even after the new primary passes the write's position", async () => {
    const { b, c, router, lost, read, polled } = await afterLossyFailover();
    c.catchUp(b);
    await polled();
    await expect(read({ session: lost })).rejects.toMatchObject({
      code: 'session-lost',
      message: expect.stringContaining('only up to 128'),
    });
    await router.noteWrite(lost);
    await expect(read({ session: lost })).rejects.toMatchObject({ code: 'session-lost' });
  });

  it('a session whose writes survived continues, and drops the old timeline from its token', async () => {
    const { kept, write } = await afterLossyFailover();
    await write(kept);
    expect(kept.token).toBe('1:db.p.7001.2=0.832');
  });

  it('a replica that follows the former primary is not used, however far ahead it is', async () => {
    const { a, c, router, write, polled, serversOf } = await afterLossyFailover();
    const session = router.session();
    await write(session);
    a.writes += 100;
    c.catchUp(a);
    await polled();
    expect(await serversOf(session.token)).toEqual(['b']);
    expect(router.status().servers[2]).toMatchObject({
      role: 'unused',
      problem: expect.stringContaining('shows timeline 1'),
    });
  });

  it('writes do not return to the former primary when the new primary fails', async () => {
    const { b, write, polled } = await afterLossyFailover();
    b.state = 'refusing';
    await polled();
    await expect(write()).rejects.toMatchObject({
      code: 'no-primary',
      message: expect.stringContaining('timeline 2 is newer than its timeline'),
    });
  });

  it("a router that cannot reach the new primary rejects that primary's tokens with `no-primary`", async () => {
    const { b, router, open, write, read } = await afterLossyFailover();
    const session = router.session();
    await write(session);
    b.state = 'refusing';
    await expect(read({ session }, await open())).rejects.toMatchObject({ code: 'no-primary' });
  });

  it('the router still distinguishes lost writes from surviving writes after a second failover', async () => {
    const { b, c, kept, lost, read, polled } = await afterLossyFailover();
    c.catchUp(b);
    await polled();
    c.promote();
    await polled();
    expect(await read({ session: kept })).toMatchObject({ server: 'c' });
    await expect(read({ session: lost })).rejects.toMatchObject({ code: 'session-lost' });
  });
});

describe('during a failover', () => {
  it('reads continue, and a write waits for the new primary', async () => {
    const { a, b, router, clock, time, serversOf } = await openRouterFixture();
    a.state = 'refusing';
    const written = router.write((query, server) => query('WRITE').then(() => server));
    await clock.run(1000);
    expect(await serversOf('')).toEqual(['b', 'c']);
    b.promote();
    expect(await time.settled(written)).toBe('b');
  });

  it('a write whose commit got no answer is not run again', async () => {
    const { a, write } = await openRouterFixture();
    a.onStatement = (text) => void (text === 'WRITE' && (a.state = 'refusing'));
    await expect(write()).rejects.toMatchObject({ code: 'commit-unknown' });
  });

  it('a write whose callback has already committed part of its work is not retried', async () => {
    const { a, b, router, time } = await openRouterFixture();
    const written = router.write(async (query, server) => {
      await query('WRITE');
      await query('COMMIT');
      if (server === 'a') b.promote();
      a.state = 'refusing';
      await query('WRITE');
    });
    expect(await time.rejection(written)).toMatchObject({ code: 'database-unavailable' });
    expect(b.statements).toEqual([]);
  });

  it('a session can still read after a write that reached no server', async () => {
    const { a, router, read, write } = await openRouterFixture();
    const session = router.session();
    a.state = 'refusing';
    await expect(write(session)).rejects.toMatchObject({ code: 'no-primary' });
    expect(await read({ session })).toMatchObject({ writes: 1 });
  });

  it('a write that was stuck on the former primary is retried on the new primary', async () => {
    const { a, b, router, time, polled } = await openRouterFixture();
    a.state = 'frozen';
    const written = router.write((query, server) => query('WRITE').then(() => server));
    b.promote();
    await polled();
    a.thaw();
    expect(await time.settled(written)).toBe('b');
    expect(a.statements).toEqual(['BEGIN', 'ROLLBACK']);
  });

  it('an open transaction on the former primary is rolled back and retried on the new primary', async () => {
    const { a, b, router, clock, time } = await openRouterFixture();
    const written = router.write(async (query, server) => {
      await query('WRITE');
      if (server === 'a') b.promote();
      await pause(clock, 300);
      return server;
    });
    expect(await time.settled(written)).toBe('b');
    expect(a.statements).toEqual(['BEGIN', 'WRITE', 'ROLLBACK']);
  });

  it('reads stuck on the former primary do not count against `maxFallbacks` on the new primary', async () => {
    const { a, b, c, router, startRead, read, polled } = await openRouterFixture({ maxFallbacks: 1, waitMs: 0 });
    b.state = c.state = 'refusing';
    await polled();
    a.state = 'frozen';
    void startRead({ session: router.session() });
    b.state = 'up';
    b.promote();
    await polled();
    expect(await read({ session: router.session() })).toMatchObject({ server: 'b' });
  });

  it('a token from a newer timeline makes the router poll immediately', async () => {
    const { b, router, open, write, read } = await openRouterFixture({ pollMs: 60_000 });
    b.promote();
    const session = router.session();
    await write(session, await open());
    expect(await read({ session })).toEqual({ server: 'b', writes: 2 });
  });

  it('writes are refused when two primaries share a timeline', async () => {
    const { b, c, write, polled, errors } = await openRouterFixture();
    b.promote();
    c.promote();
    await polled();
    await expect(write()).rejects.toThrow('b and c take writes, so each could be the primary');
    expect(errors).toContainEqual(expect.objectContaining({ code: 'no-primary' }));
  });

  it('a promoted server is ignored if it is in `replicaOnly` or belongs to another cluster', async () => {
    const { b, c, write, polled } = await openRouterFixture({ replicaOnly: ['b'] });
    b.promote();
    c.cluster = '7002';
    c.promote(9);
    await polled();
    expect(await write()).toBe('a');
  });

  it('the router adopts a new cluster id when all servers have been replaced', async () => {
    const { a, b, c, polled, serversOf } = await openRouterFixture();
    for (const server of [a, b, c]) server.cluster = '7002';
    await polled();
    expect(await serversOf('')).toEqual(['b', 'c']);
  });
});

describe("the router's polls", () => {
  it('do not pile up on a frozen server, which is left out until it thaws', async () => {
    const { b, clock, polled, serversOf, errors } = await openRouterFixture();
    b.state = 'frozen';
    await clock.run(20_000);
    expect(b.connections).toBe(1);
    expect(await serversOf('')).toEqual(['c']);
    expect(errors).toMatchObject([{ code: 'timeout' }]);
    b.thaw();
    await polled();
    expect(await serversOf('')).toEqual(['b', 'c']);
  });

  it('discard a connection whose statement times out', async () => {
    const { a, router, time } = await openRouterFixture();
    const noted = router.noteWrite(router.session());
    a.state = 'frozen';
    await time.settled(noted);
    await time.until(() => a.connections === 0);
    expect(a.discarded).toBe(1);
  });

  it('do not block writes when they time out waiting for a connection', async () => {
    const { a, router, clock } = await openRouterFixture();
    a.state = 'frozen';
    await clock.run(3000);
    expect(await router.writeOn((server) => server)).toBe('a');
  });

  it('do not hammer a server that refuses them while calls wait', async () => {
    const { a, router, time } = await openRouterFixture();
    a.state = 'refusing';
    await time.rejection(router.write(() => {}, { timeoutMs: 1000 }));
    expect(a.refusals).toBeLessThan(15);
  });

  it('stop when the router is closed', async () => {
    const { a, router, polled } = await openRouterFixture();
    const { polls } = a;
    await router.close();
    await polled();
    expect(a.polls).toBe(polls);
  });
});

it.each([new QuorateError('database-unavailable', 'gone'), Object.assign(new Error('reset'), { code: 'ECONNRESET' })])(
  '`writeOn` is not retried after the error $code, and the failed server is no longer used',
  async (error) => {
    const { router } = await openRouterFixture();
    await expect(router.writeOn(() => Promise.reject(error), { timeoutMs: 0 })).rejects.toMatchObject({
      code: error.code,
    });
    expect(router.status().primary).toBeNull();
  },
);

it.each(['is down', 'has just become a standby'])(
  '`noteWrite` keeps a session away from stale replicas when the primary %s',
  async (how) => {
    const { a, router, time, polled, read } = await openRouterFixture();
    if (how === 'is down') {
      a.state = 'refusing';
      await polled();
    } else a.isPrimary = false;
    const session = router.session();
    await time.settled(router.noteWrite(session));
    await expect(read({ session, timeoutMs: 0 })).rejects.toMatchObject({ code: 'no-primary' });
  },
);

it('`openReplicaRouter` keeps waiting for the primary after the first poll times out', async () => {
  const { a, clock, open } = await openRouterFixture();
  a.state = 'frozen';
  clock.after(100, () => a.thaw());
  expect((await open({ pollTimeoutMs: 20 })).status().primary).toBe('a');
});
