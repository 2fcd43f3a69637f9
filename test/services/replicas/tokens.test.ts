import { describe, expect, it } from 'vitest';
import { Session } from '../../../src/entries/session-token.ts';
import { MAX_ENTRIES } from '../../../src/services/replicas/session-entries.ts';
import { openRouterFixture } from './router-fixture.ts';

const entries = (count: number): string => `1:${Array.from({ length: count }, (_, at) => `db.r.s${at}=0.1`).join(';')}`;

describe('the token of a write', () => {
  it('contains the cluster, timeline and position, and leaves other shards unchanged', async () => {
    const { router, write } = await openRouterFixture();
    const session = new Session();
    session.receive('1:state=0.4');
    await write(session);
    expect(session.token).toBe('1:db.p.7001.1=0.128;state=0.4');
    expect(router.session(encodeURIComponent(session.token)).token).toBe(session.token);
  });

  it('costs two queries in total for concurrent writes, and none for a write without a session', async () => {
    const { a, router, write } = await openRouterFixture();
    const { polls } = a;
    await write();
    expect(a.polls).toBe(polls);
    await Promise.all(
      Array.from({ length: 50 }, () => router.writeOn(() => a.writes++, { session: router.session() })),
    );
    expect(a.polls).toBe(polls + 2);
  });

  it('is accepted by a router whose last poll predates the write', async () => {
    const { router, open, write, read } = await openRouterFixture({ waitMs: 0 });
    const [other, session] = [await open(), router.session()];
    await write(session);
    expect(await read({ session }, other)).toEqual({ server: 'a', writes: 2 });
  });

  it('stays short over many calls and servers', async () => {
    const { a, b, c, router, write, read, polled } = await openRouterFixture();
    const session = router.session();
    for (let round = 0; round < 12; round++) {
      await write(session);
      [a, b, c][round % 3]!.catchUp(a);
      await polled();
      await read({ session });
    }
    expect(session.token.split(';')).toHaveLength(2);
  });

  describe.each(['refusing', 'frozen'] as const)('on a primary that is %s after the commit', (state) => {
    async function writeWithoutPosition() {
      const world = await openRouterFixture();
      const session = world.router.session();
      world.a.onStatement = (text) => void (text === 'COMMIT' && (world.a.state = state));
      expect(await world.write(session)).toBe('a');
      return { ...world, session };
    }

    it('keeps the session off replicas until they have caught up with the write', async () => {
      const { a, b, session, polled, serversOf } = await writeWithoutPosition();
      a.thaw();
      expect(await serversOf(session.token)).toEqual(['a']);
      b.catchUp(a);
      await polled();
      expect(await serversOf(session.token)).toEqual(['b']);
    });

    it('stays valid after a failover that preserved a later write of the session', async () => {
      const { a, b, session, polled, read, write } = await writeWithoutPosition();
      a.onStatement = () => {};
      a.thaw();
      await polled();
      await write(session);
      b.catchUp(a);
      b.promote();
      await polled();
      expect(await read({ session })).toEqual({ server: 'b', writes: 3 });
    });

    it('is rejected with `session-lost` after a failover', async () => {
      const { b, session, polled, read } = await writeWithoutPosition();
      b.promote();
      await polled();
      await expect(read({ session })).rejects.toMatchObject({ code: 'session-lost' });
    });
  });
});

describe('an untrusted token', () => {
  it.each([
    ['arbitrary text', 'hello'],
    ['a broken encoding', '1%3A%E0%A4%A'],
    ['a lone surrogate', '1:\ud800=0.1'],
    ['an unsafe integer', '1:db.p.7001.1=0.9999999999999999'],
    ['an entry of an unknown kind', '1:db.x=0.1'],
    ['a log name with a newline', '1:db.p.a%0Ab.1=0.1'],
    ['too many entries', entries(MAX_ENTRIES + 1)],
    ['too many characters', `1:${'x'.repeat(4091)}=0.1`],
    ['an array', ['1:'] as never],
  ])('is refused as malformed: %s', async (_, token) => {
    const { router } = await openRouterFixture();
    expect(() => router.session(token)).toThrow(expect.objectContaining({ code: 'malformed' }));
  });

  it('shrinks with the next read if it names servers that do not exist', async () => {
    const { router, read } = await openRouterFixture();
    const session = router.session(entries(MAX_ENTRIES));
    await read({ session });
    expect(session.token.split(';')).toHaveLength(2);
  });

  it.each([
    ['a future position', '1:db.p.7001.1=0.999999999', 'session-lost'],
    ['a future timeline', '1:db.p.7001.9=0.1', 'session-lost'],
    ['another cluster', '1:db.p.7002.1=0.1', 'wrong-cluster'],
  ])('is refused after one shared poll, and never reaches the primary: %s', async (_, token, code) => {
    const { a, router, time, startRead, write } = await openRouterFixture({ waitMs: 0 });
    const { polls } = a;
    const reads = Array.from({ length: 100 }, () =>
      startRead({ session: router.session(token) }).catch((error: unknown) => error),
    );
    expect(await time.settled(Promise.all(reads))).toMatchObject(Array(100).fill({ code }));
    expect(a.polls - polls).toBeLessThanOrEqual(3);
    await expect(write(router.session(token))).rejects.toMatchObject({ code });
    expect(a.statements).toEqual([]);
  });

  it('cannot force reads onto the primary with a future timestamp', async () => {
    const { serversOf } = await openRouterFixture();
    expect(await serversOf('1:db.r.a=0.9000000000000000;db.w.1=0.9000000000000000')).not.toContain('a');
  });

  it('is ignored by a router with another prefix', async () => {
    const { serversOf } = await openRouterFixture({ prefix: 'users' });
    expect(await serversOf('1:db.p.7002.1=0.999')).toEqual(['b', 'c']);
  });
});
