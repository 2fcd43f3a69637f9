import { describe, expect, it, vi } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { ClosedError } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { budget } from '../../support/budget.ts';
import { fakeCluster } from './fake-cluster.ts';
import { openRouterFixture } from './router-fixture.ts';

describe('a read', () => {
  it('goes to the primary unless it opts in to replicas', async () => {
    const { read, serversOf } = await openRouterFixture();
    expect(await read()).toMatchObject({ server: 'a' });
    expect(await serversOf('')).toEqual(['b', 'c']);
  });

  it('goes only to replicas that have the writes of its session', async () => {
    const { a, c, router, write, polled, serversOf } = await openRouterFixture();
    const session = router.session();
    await write(session);
    expect(await serversOf(session.token)).toEqual(['a']);
    c.catchUp(a);
    await polled();
    expect(await serversOf(session.token)).toEqual(['c']);
  });

  it('waits briefly for a replica that has nearly caught up, but not for one that is far behind', async () => {
    const { a, b, router, clock, time, write, startRead } = await openRouterFixture();
    const session = router.session();
    await write(session);
    const waiting = startRead({ session });
    await clock.run(10);
    b.catchUp(a);
    expect(await time.settled(waiting)).toEqual({ server: 'b', writes: 2 });
    await write(session);
    await clock.run(1000);
    expect(await startRead({ session })).toEqual({ server: 'a', writes: 3 }); // without advancing the clock
  });

  it('causes no extra queries, however many reads there are', async () => {
    const { a, b, c, router, startRead } = await openRouterFixture();
    const polls = [a.polls, b.polls, c.polls];
    const session = router.session();
    for (let count = 0; count < 100; count++) await startRead({ session });
    expect([a.polls, b.polls, c.polls]).toEqual(polls);
    expect([...a.statements, ...b.statements, ...c.statements]).toEqual(Array(100).fill('READ'));
  });

  it("uses a replica only if the replica's data is no older than `maxAgeMs`", async () => {
    const { read, write, clock } = await openRouterFixture();
    await clock.run(budget(5000, 60_000));
    expect(await read({ maxAgeMs: 150 })).not.toMatchObject({ server: 'a' });
    await write();
    await clock.run(1000);
    expect(await read({ maxAgeMs: 1200 })).toMatchObject({ writes: 1 });
    expect(await read({ maxAgeMs: 900 })).toEqual({ server: 'a', writes: 2 });
  });

  it('obeys both its session and maxAgeMs', async () => {
    const { router, write, serversOf } = await openRouterFixture();
    const session = router.session();
    await write(session);
    expect(await serversOf(session.token, { maxAgeMs: 60_000 })).toEqual(['a']);
  });

  it('avoids a replica beyond maxLagMs, even with an empty session', async () => {
    const { a, b, router, write, clock, serversOf } = await openRouterFixture({ maxLagMs: 1000 });
    await write();
    b.catchUp(a);
    await clock.run(1200);
    expect(await serversOf('')).toEqual(['b']);
    expect(router.status().servers.map(({ lagMs }) => lagMs)).toEqual([null, 0, expect.closeTo(1200, -2)]);
  });

  it('follows the weights of a custom balancer', async () => {
    const balancer = new RoundRobin([['b', 0]]);
    const { serversOf } = await openRouterFixture({ balancer });
    expect(await serversOf('')).toEqual(['c']);
    balancer.add('c', 0);
    expect(await serversOf('')).toEqual(['a']);
  });

  it('runs again on another server when its replica fails', async () => {
    const { b, serversOf, errors } = await openRouterFixture();
    b.state = 'refusing';
    expect(await serversOf('')).toEqual(['c']);
    expect(errors).toMatchObject([{ code: 'database-unavailable' }]);
  });

  it('is tried three times by read() and once by readOn() when standbys cancel it', async () => {
    const { router } = await openRouterFixture();
    const conflict = Object.assign(new Error('canceling statement due to conflict with recovery'), { code: '40001' });
    let runs = 0;
    const work = (): Promise<never> => (runs++, Promise.reject(conflict));
    await expect(router.read(work, { maxAgeMs: 1000 })).rejects.toBe(conflict);
    await expect(router.readOn(work, { maxAgeMs: 1000 })).rejects.toBe(conflict);
    expect(runs).toBe(4);
  });

  it('is refused if it writes on a replica, and is not sent on to the primary', async () => {
    const { a, router } = await openRouterFixture();
    await expect(router.read((query) => query('WRITE'), { maxAgeMs: 1000 })).rejects.toMatchObject({
      code: 'read-only',
    });
    expect(a.writes).toBe(1);
  });
});

describe('the reads of a session', () => {
  /** Sets up a session that has read data on `b` that no poll has observed yet. */
  async function readAheadOfPolls() {
    const world = await openRouterFixture();
    const { a, b, router, read } = world;
    b.writes = ++a.writes;
    let session = router.session();
    while ((await read({ session })).server !== 'b') session = router.session();
    return { ...world, token: session.token };
  }

  it('stay on the same replica until another replica has caught up', async () => {
    const { a, c, token, polled, serversOf } = await readAheadOfPolls();
    expect(await serversOf(token)).toEqual(['b']);
    c.catchUp(a);
    await polled();
    expect(await serversOf(token)).toEqual(['b', 'c']);
  });

  it('avoid a replica that rolled back in a restart', async () => {
    const { b, token, polled, serversOf } = await readAheadOfPolls();
    b.state = 'refusing';
    await polled();
    Object.assign(b, { state: 'up', writes: 1 });
    await polled();
    expect(await serversOf(token)).toEqual(['a']);
  });

  it('return from the primary to a replica, even when made back to back', async () => {
    const { a, b, router, write, read } = await openRouterFixture();
    const session = router.session();
    await write(session);
    expect(await read({ session })).toMatchObject({ server: 'a' });
    b.catchUp(a);
    expect(await read({ session })).toMatchObject({ server: 'b' });
  });

  it('go to the primary after a writeOn() that threw', async () => {
    const { a, router, serversOf } = await openRouterFixture();
    const session = router.session();
    a.writes++;
    await expect(router.writeOn(() => Promise.reject(new Error('a duplicate')), { session })).rejects.toThrow(
      'a duplicate',
    );
    expect(await serversOf(session.token)).toEqual(['a']);
  });
});

describe('the error of `writeOn`', () => {
  it.each([
    ['unknown', 'passes it on', new ClosedError('the queue')],
    ['failed', 'creates it', new RequestError('sold-out', 'none is left')],
  ])('has the outcome %s if the work %s', async (outcome, _, error) => {
    const { router } = await openRouterFixture();
    await expect(router.writeOn(() => Promise.reject(error))).rejects.toMatchObject({ code: error.code, outcome });
  });

  it('has the outcome failed if the work has not begun', async () => {
    const { a, router, time, polled } = await openRouterFixture();
    a.state = 'refusing';
    await polled();
    expect(await time.rejection(router.writeOn(() => {}, { timeoutMs: 200 }))).toMatchObject({ outcome: 'failed' });
  });

  it("is the signal's own reason if the work throws that", async () => {
    const { router } = await openRouterFixture();
    const [caller, reason] = [new AbortController(), new ClosedError('the app')];
    const work = () => (caller.abort(reason), caller.signal.throwIfAborted());
    await expect(router.writeOn(work, { signal: caller.signal })).rejects.toBe(reason);
  });
});

describe("the router's limits", () => {
  async function withoutReplicas(options: object) {
    const world = await openRouterFixture({ waitMs: 0, ...options });
    const session = world.router.session();
    await world.write(session);
    const gate = Promise.withResolvers<void>();
    const block = () => world.router.readOn(() => gate.promise, { session: world.router.session(session.token) });
    return { ...world, session, gate, block };
  }

  it('at most `maxFallbacks` reads run on the primary, and the rest wait', async () => {
    const { router, gate, block } = await withoutReplicas({ maxFallbacks: 2 });
    const reads = [block(), block(), block()];
    await router.readOn(() => {}); // a read that has not opted in to replicas does not wait
    expect(router.status()).toMatchObject({ reads: { fallback: 2, primary: 1 }, waiting: 1 });
    gate.resolve();
    await Promise.all(reads);
    expect(router.status()).toMatchObject({ reads: { fallback: 3 }, waiting: 0 });
  });

  it('reads that hold all fallback slots can still run nested reads, three levels deep', async () => {
    const { router, session } = await withoutReplicas({ maxFallbacks: 3, timeoutMs: 0 });
    const nest = (depth: number): Promise<string> =>
      router.readOn(async (server) => (depth === 0 ? server : nest(await Promise.resolve(depth - 1))), {
        session: router.session(session.token),
      });
    expect(await Promise.all([nest(1), nest(2), nest(3)])).toEqual(['a', 'a', 'a']);
  });

  it("nested reads take turns on their parent's slot, while other reads of the session wait", async () => {
    const { router, session, gate, block } = await withoutReplicas({ maxFallbacks: 1 });
    const begun = Promise.withResolvers<void>();
    const work = () => Promise.all([block(), block(), block(), Promise.resolve().then(() => begun.resolve())]);
    const reads = [router.readOn(work, { session }), router.readOn(() => {}, { session })];
    await begun.promise;
    expect(router.status()).toMatchObject({ reads: { fallback: 2 }, waiting: 3 });
    gate.resolve();
    await Promise.all(reads);
    expect(router.status()).toMatchObject({ reads: { fallback: 5 }, waiting: 0 });
  });

  it('a nested read cannot borrow the slot of a read that has finished', async () => {
    const { router, session, block } = await withoutReplicas({ maxFallbacks: 2, timeoutMs: 0 });
    const ended = Promise.withResolvers<void>();
    void block();
    const readLater = () => ({ late: ended.promise.then(() => router.readOn(() => {}, { session })) });
    const { late } = await router.readOn(readLater, { session });
    void block();
    ended.resolve();
    await expect(late).rejects.toMatchObject({ code: 'replica-behind' });
  });

  it('a read fails with `replica-behind` if no fallback slot is free in time', async () => {
    const { time, block } = await withoutReplicas({ maxFallbacks: 1, timeoutMs: 50 });
    void block();
    expect(await time.rejection(block())).toMatchObject({
      code: 'replica-behind',
      outcome: 'failed',
      message: expect.stringContaining('raise maxFallbacks'),
    });
  });

  it('a call beyond `maxWaiting` is refused, and close() rejects the waiting calls', async () => {
    const { router, block } = await withoutReplicas({ maxFallbacks: 0, maxWaiting: 1 });
    const waiting = block();
    await expect(block()).rejects.toMatchObject({ code: 'overloaded' });
    await router.close();
    await expect(waiting).rejects.toMatchObject({ code: 'closed' });
  });

  it('`maxFallbacks` does not apply when there is only one server', async () => {
    const { servers, open, read } = await openRouterFixture();
    const alone = await open({ servers: { a: servers.a }, maxFallbacks: 0 });
    expect(await read({ session: alone.session() }, alone)).toMatchObject({ server: 'a' });
  });
});

it('a read waits for a replica no longer than its timeoutMs, and then uses the primary', async () => {
  const { router, clock, write, startRead, a } = await openRouterFixture({ waitMs: 1000 });
  const session = router.session();
  await write(session);
  const reading = startRead({ session, timeoutMs: 10 });
  await clock.run(50);
  expect(a.statements.at(-1)).toBe('READ');
  await reading;
});

it('a read whose callback throws on a replica is not retried', async () => {
  const { router } = await openRouterFixture();
  const work = vi.fn(() => Promise.reject(new Error('a bug')));
  await expect(router.read(work, { maxAgeMs: 1000 })).rejects.toThrow('a bug');
  expect(work).toHaveBeenCalledOnce();
});

it('a pool in the `monitors` option is used for polls, but never for reads', async () => {
  const { clock, open, read } = await openRouterFixture();
  const monitor = fakeCluster(clock).a;
  await read({}, await open({ monitors: { a: monitor.database } }));
  expect(monitor.polls).toBeGreaterThan(0);
  expect(monitor.statements).toEqual([]);
});

it('a fallback read that throws releases its slot', async () => {
  const { router, write, read } = await openRouterFixture({ maxFallbacks: 1 });
  const options = { session: router.session(), timeoutMs: 0 };
  await write(options.session);
  await expect(router.read(() => Promise.reject(new Error('a bug')), options)).rejects.toThrow('a bug');
  expect(await read(options)).toMatchObject({ server: 'a' });
});

it('each outage of a replica is reported once', async () => {
  const { b, errors, polled } = await openRouterFixture();
  for (const state of ['refusing', 'refusing', 'up', 'refusing'] as const) {
    b.state = state;
    await polled();
  }
  expect(errors).toHaveLength(2);
});

it('two primaries on one timeline are each reported once, and the replica is not', async () => {
  const { b, errors, polled } = await openRouterFixture();
  b.promote(1);
  await polled();
  expect(errors).toMatchObject([{ code: 'no-primary' }, { code: 'no-primary' }]);
});

it("a connection error of the program's own HTTP call does not mark the database server as lost", async () => {
  const { router, time, errors } = await openRouterFixture();
  const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
  const { servers } = router.status();
  await expect(time.settled(router.read(() => Promise.reject(reset)))).rejects.toBe(reset);
  expect(router.status()).toMatchObject({ primary: 'a', servers });
  expect(errors).toEqual([]);
});
