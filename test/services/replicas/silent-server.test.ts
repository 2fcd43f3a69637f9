import { describe, expect, it } from 'vitest';
import { registerPool } from '../../../src/engines/sql/pools.ts';
import { openRouterFixture } from './router-fixture.ts';

/** The fake pools have no limit, so each can serve as its own monitor. */
async function openWithMonitors() {
  const fixture = await openRouterFixture();
  return { ...fixture, router: await fixture.open({ monitors: fixture.servers }) };
}

describe('when a server goes silent during a call', () => {
  it('a read is retried on another server, and its connection is closed', async () => {
    const { b, c, router, time } = await openWithMonitors();
    const read = router.read(
      async (query, server) => {
        if (server !== 'a') b.state = c.state = 'frozen';
        await query('READ');
        return server;
      },
      { maxAgeMs: 5000 },
    );
    expect([await time.settled(read), b.discarded + c.discarded]).toEqual(['a', 1]);
  });

  it('a write is retried on the new primary, and never commits on the old one', async () => {
    const { a, b, router, time, clock } = await openRouterFixture();
    const write = router.write(async (query, server) => {
      if (server === 'a') a.state = 'frozen';
      b.promote(2);
      await query('WRITE');
      return server;
    });
    expect(await time.settled(write)).toBe('b');
    a.thaw();
    await clock.run(1000);
    expect(a.statements).not.toContain('COMMIT');
  });

  it.each([
    ['after its work', (query: (text: string) => Promise<unknown>) => query('WRITE')],
    ['by its work', (query: (text: string) => Promise<unknown>) => query('WRITE').then(() => query('COMMIT'))],
  ])('a write whose COMMIT was sent %s rejects with `commit-unknown`', async (_, work) => {
    const { a, router, time } = await openWithMonitors();
    a.onStatement = (text) => void (text === 'WRITE' && (a.state = 'frozen'));
    expect(await time.rejection(router.write(work))).toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
  });

  it.each([
    ['readOn', 'failed'],
    ['writeOn', 'unknown'],
  ] as const)('`%s` rejects with the outcome `%s`', async (method, outcome) => {
    const { a, router, time } = await openWithMonitors();
    a.state = 'frozen';
    expect(await time.rejection(router[method](() => new Promise(() => {})))).toMatchObject({ outcome });
  });
});

it('a long call continues while polls time out, if the server accepts a connection outside the pool', async () => {
  const { a, router, time, clock } = await openRouterFixture();
  const connectExtra = async () => ({ query: async () => [], release() {} });
  registerPool({}, a.database, { size: 1, share: 1, connect: connectExtra, connectExtra });
  a.state = 'frozen';
  const read = router.readOn(() => new Promise((resolve) => clock.after(60_000, () => resolve('done'))));
  expect(await time.settled(read)).toBe('done');
});

it.each([
  ['continues while polls time out', 'frozen', 'done'],
  ['ends when polls cannot connect', 'refusing', 'rejected'],
] as const)('without a connection outside the pool, a long call %s', async (_, state, result) => {
  const { a, router, time, clock } = await openRouterFixture();
  const write = router.writeOn(() => new Promise((resolve) => clock.after(60_000, () => resolve('done'))));
  a.state = state;
  expect(await time.settled(write.catch(() => 'rejected'))).toBe(result);
});

it.each([
  ['continues if LISTEN succeeds', async () => ({ async unlisten() {} }), 'done'],
  [
    'continues if a standby refuses LISTEN',
    () => Promise.reject(Object.assign(new Error(), { code: '25006' })),
    'done',
  ],
  ['ends if LISTEN gets no answer', () => new Promise(() => {}), 'rejected'],
])('while polls time out on a pool of `postgres`, a long call %s', async (_, listen, result) => {
  const { a, router, time, clock } = await openRouterFixture();
  registerPool({ reserve() {}, listen }, a.database, undefined);
  a.state = 'frozen';
  const write = router.writeOn(() => new Promise((resolve) => clock.after(60_000, () => resolve('done'))));
  expect(await time.settled(write.catch(() => 'rejected'))).toBe(result);
});
