import { describe, expect, it } from 'vitest';
import { registerPool } from '../../../src/io/sql/pools.ts';
import { openRouterFixture } from './router-fixture.ts';

describe('when a server goes silent during a call', () => {
  it('a read is retried on another server, and its connection is closed', async () => {
    const { b, c, router, time } = await openRouterFixture();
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
    const { a, router, time } = await openRouterFixture();
    a.onStatement = (text) => void (text === 'WRITE' && (a.state = 'frozen'));
    expect(await time.rejection(router.write(work))).toMatchObject({ code: 'commit-unknown', outcome: 'unknown' });
  });

  it.each([
    ['readOn', 'failed'],
    ['writeOn', 'unknown'],
  ] as const)('`%s` rejects with the outcome `%s`', async (method, outcome) => {
    const { a, router, time } = await openRouterFixture();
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
