import { describe, expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { Metrics, replicaRouterMetrics } from '../../../src/entries/metrics.ts';
import { Database, type SqlDialect } from '../../../src/entries/sql.ts';
import { openRouterFixture } from './router-fixture.ts';

const fakeDatabase = (dialect: SqlDialect, rows: unknown = []): Database =>
  new Database({ dialect, connect: () => ({ query: () => rows, release: () => {} }) });
const tooManyServers = Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`s${at}`, fakeDatabase('postgres')]));

describe('openReplicaRouter', () => {
  it.each([
    [{ servers: { a: fakeDatabase('sqlite') } }, 'SQLite has no replicas'],
    [
      { servers: { a: fakeDatabase('mysql'), b: fakeDatabase('postgres') } },
      'the dialect of servers is "mysql and postgres"',
    ],
    [{ servers: {} }, 'the number of servers is 0'],
    [{ servers: tooManyServers }, 'the number of servers is 33'],
    [{ servers: { 'a;b': fakeDatabase('postgres') } }, 'a name in servers is "a;b"'],
    [{ servers: { a: fakeDatabase('postgres', { rows: [['false']] }) } }, 'rows without their column names'],
    [{ replicaOnly: ['d'] }, 'a name in replicaOnly is "d"; it must be one of a, b, c'],
    [{ replicaOnly: ['a'] }, 'a takes writes, though it is in replicaOnly'],
    [{ monitors: { d: fakeDatabase('postgres') } }, 'a name in monitors is "d"'],
    [{ balancer: new RoundRobin(['d']) }, 'a name in balancer is "d"'],
    [{ prefix: 'a.b' }, 'prefix is "a.b"'],
    [{ pollMs: 0 }, 'pollMs is 0'],
  ])('refuses wrong options: %#', async (options, message) => {
    await expect(openRouterFixture(options as never)).rejects.toThrow(message);
  });

  it('fails without a primary, names the reason, and leaves no poll running', async () => {
    const { a, b, router, open, polled } = await openRouterFixture();
    await router.close();
    a.state = 'refusing';
    await expect(open()).rejects.toMatchObject({
      code: 'no-primary',
      message: expect.stringMatching(/a: .*ECONNREFUSED/),
    });
    const { polls } = b;
    await polled();
    expect(b.polls).toBe(polls);
  });

  it('starts without a replica that is down, and reports it', async () => {
    const { c, open, errors } = await openRouterFixture();
    c.state = 'refusing';
    expect((await open()).status().servers[2]).toMatchObject({
      role: 'unused',
      problem: expect.stringContaining('ECONNREFUSED'),
    });
    expect(errors).toHaveLength(1);
  });

  it('refuses a replica of another cluster', async () => {
    const { c, open } = await openRouterFixture();
    c.cluster = '7002';
    await expect(open()).rejects.toMatchObject({
      code: 'wrong-server',
      message: expect.stringContaining('c shares no history'),
    });
  });
});

it.each([
  [{ maxAgeMs: -1 }, 'maxAgeMs is -1'],
  [{ timeoutMs: NaN }, 'timeoutMs is NaN'],
])('a read refuses %o', async (options, message) => {
  const { read } = await openRouterFixture();
  await expect(read(options as never)).rejects.toThrow(message);
});

it('replicaRouterMetrics reports roles, lags and routes', async () => {
  const { a, b, router, clock, read, write } = await openRouterFixture();
  await write();
  b.catchUp(a);
  await clock.run(1500);
  await read({ maxAgeMs: 500 });
  const metrics = new Metrics();
  metrics.add(replicaRouterMetrics(router));
  const values = metrics
    .collect()
    .flatMap(({ name, samples }) => samples.map(({ labels, value }) => [name, ...Object.values(labels), value]));
  expect(values).toEqual(
    expect.arrayContaining([
      ['quorate_replicas_role', 'a', 'primary', 1],
      ['quorate_replicas_lag_seconds', 'c', expect.closeTo(1.5, 1)],
      ['quorate_replicas_reads_total', 'replica', 1],
    ]),
  );
});

it('the router opens while a former primary still takes writes', async () => {
  const { b, open, write } = await openRouterFixture();
  b.promote();
  expect(await write(undefined, await open())).toBe('b');
});
