import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, vi } from 'vitest';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { FinalError, openMemoryProjection, Projection, type StreamEngine } from '../../../../src/entries/stream.ts';
import { unavailable, range } from '../../jobs/world.ts';
import { World } from '../world.ts';
import { accountsIn, bankOf, type BalanceChanged } from './accounts.ts';

const SUM = { initial: () => 0, evolve: (sum: number, { by }: BalanceChanged) => sum + by };
const ones = (count: number) => range(count).map((at) => ({ key: `k${at % 7}`, data: { by: 1 } }));

describe('an in-memory projection', () => {
  it('replays all existing records on open, then follows new records', async () => {
    const world = new World();
    const writer = world.open();
    await world.end(accountsIn(writer).append(ones(1000)));
    const projection = await world.end(openMemoryProjection(accountsIn(world.open()), SUM));
    expect(projection.state).toBe(1000);
    await world.end(accountsIn(writer).append(ones(5)));
    await world.run(10);
    expect(projection.state).toBe(1005);
  });

  it('`waitFor` lets a reader see its own write without polling, even after an outage', async () => {
    const world = new World();
    const bank = bankOf(world.open());
    const changes: Partial<StreamEngine> = { watch: () => () => {} };
    const projection = await world.end(openMemoryProjection(accountsIn(world.open(changes, { pollMs: 1e9 })), SUM));
    expect(await world.end(projection.waitFor((await world.end(bank.load('a'))).position))).toBe(0);
    expect(await world.end(projection.waitFor((await world.end(bank.execute('a', [2]))).position))).toBe(2);
    changes.read = () => Promise.reject(unavailable());
    const { position } = await world.end(bank.execute('a', [3]));
    await expect(world.end(projection.waitFor(position, { timeoutMs: 500 }))).rejects.toMatchObject({
      code: 'timeout',
    });
    delete changes.read;
    expect(await world.end(projection.waitFor(position))).toBe(5);
    await expect(world.end(projection.waitFor('other:0.1'))).rejects.toMatchObject({ code: 'foreign-position' });
    await expect(projection.waitFor('a cookie')).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('skips erased records', async () => {
    const world = new World();
    const streams = world.open();
    const { position } = await world.end(bankOf(streams).execute('a', [2]));
    await world.end(bankOf(streams).erase('a'));
    const projection = await world.end(openMemoryProjection(accountsIn(streams), SUM));
    expect(await world.end(projection.waitFor(position))).toBe(0);
  });

  it('stops when `evolve` fails, and surfaces the error in `waitFor`, `state` and `onError`', async () => {
    const world = new World();
    const stream = accountsIn(world.open());
    const projection = await world.end(openMemoryProjection(stream, { ...SUM, evolve: () => undefined as never }));
    const { position } = await world.end(stream.append(ones(1)));
    await expect(world.end(projection.waitFor(position))).rejects.toThrow('the result of evolve');
    expect(() => projection.state).toThrow('the result of evolve');
    expect(world.reports).toHaveLength(1);
  });

  it('closes when its `Streams` instance closes', async () => {
    const world = new World();
    const streams = world.open();
    const projection = await world.end(openMemoryProjection(accountsIn(streams), SUM));
    await world.end(streams.close());
    await expect(projection.untilCaughtUp()).rejects.toMatchObject({ code: 'closed' });
    expect([projection.state, world.reports]).toEqual([0, []]);
  });
});

describe('a durable projection', () => {
  const totalsIn = (world: World) => new Projection(accountsIn(world.open()), 'totals');

  it('applies each record to the database exactly once, despite handler failures', async () => {
    const world = new World();
    const database = sqliteDatabase(new DatabaseSync(':memory:'), { clock: world.clock });
    await world.end(database.transaction((query) => query('CREATE TABLE seen (id text)')));
    const { position } = await world.end(accountsIn(world.open()).append(ones(20)));
    const totals = totalsIn(world);
    let failures = 0;
    const running = totals.run(
      1,
      async ({ id, key }, { query }) => {
        await query('INSERT INTO seen VALUES (?)', [id]);
        if (key === 'k3' && failures++ < 30) throw failures % 2 === 0 ? new Error('a bug') : new FinalError('no');
      },
      { database, backoffMs: 10, maxBackoffMs: 10 },
    );
    await world.end(running);
    expect(await world.end(totals.waitFor(position))).toBe(1);
    const count = 'SELECT count(*) AS rows, count(DISTINCT id) AS ids FROM seen';
    expect(await world.end(database.transaction((query) => query(count)))).toMatchObject([{ rows: 20, ids: 20 }]);
    expect((await world.end(totals.status())).versions).toMatchObject([{ version: 1, isReady: true, lag: 0, dead: 0 }]);
  });

  it('builds a new version alongside the old one, and switches readers once it has caught up', async () => {
    const world = new World();
    const [stream, reader] = [accountsIn(world.open()), totalsIn(world)];
    const counts = { 1: 0, 2: 0 };
    await world.end(stream.append(ones(100)));
    expect(await world.end(reader.current())).toBeNull();
    const first = await world.end(totalsIn(world).run(1, () => counts[1]++));
    await world.end(reader.untilReady(1));
    const slow = async () => (await world.sleep(100), counts[2]++);
    const second = await world.end(totalsIn(world).run(2, slow, { concurrency: 1, maxLagMs: 2000 }));
    let appended = 100;
    while ((await world.end(reader.current())) === 1) {
      const { position } = await world.end(stream.append(ones(3)));
      appended += 3;
      expect(counts[(await world.end(reader.waitFor(position))) as 1 | 2]).toBe(appended);
      await world.run(500);
    }
    expect(appended).toBeGreaterThan(130);
    expect(appended - counts[2]).toBeLessThan(20);

    await world.end(second.close());
    const { position } = await world.end(stream.append(ones(50)));
    await world.run(6000);
    expect(await world.end(reader.waitFor(position))).toBe(1);
    await expect(world.end(reader.drop(1))).rejects.toMatchObject({ code: 'conflict' });
    await world.end(first.close());
    for (const _ of range(2)) await world.end(reader.drop(1));
    expect(await world.end(reader.status())).toMatchObject({ current: 2, versions: [{ version: 2, isReady: true }] });
    expect(await world.end(stream.groups())).toEqual(['totals-v2']);
    await expect(world.end(totalsIn(world).run(1, () => {}))).rejects.toThrow('was dropped');
    await expect(world.end(reader.untilReady(1))).rejects.toThrow('was dropped');
    expect(world.reports).toEqual([]);
  });

  it.each([
    ['a canary that is removed and redeployed', '+1 +2 -2 +2'],
    ['a rollback to a stopped version, and a second deploy', '+1 +2 -1 +1 -2 +2'],
    ['a rollback and redeploy without overlap', '+1 -1 +2 -2 +1 -1 +2'],
    ['a restart of the old version after a canary', '+1 +2 -2 -1 +1'],
  ])('never shows readers older data during %s', async (_, changes) => {
    const world = new World();
    const [stream, reader] = [accountsIn(world.open()), totalsIn(world)];
    const [counts, running] = [[0, 0, 0], new Map<number, { close(): Promise<void> }>()];
    const read = async () => counts[(await world.end(reader.current())) ?? 0];
    let appended = 0;
    for (const version of changes.split(' ').map(Number)) {
      if (version < 0)
        await world.end(
          running
            .get(-version)!
            .close()
            .then(() => running.delete(-version)),
        );
      else
        running.set(
          version,
          await world.end(totalsIn(world).run(version, () => world.sleep(500).then(() => counts[version]!++))),
        );
      expect(await read()).toBe(appended);
      if (running.size > 0) appended += (await world.end(stream.append(ones(20)))).added;
      await world.run(60_000);
      expect([await read(), await world.end(reader.current())]).toEqual([
        appended,
        running.size ? Math.max(...running.keys()) : -version,
      ]);
    }
  });

  it('does not fall back to a stuck older version while the newer version is stopped', async () => {
    const world = new World();
    const totals = totalsIn(world);
    await world.end(totals.run(1, () => Promise.reject(unavailable())).then(() => totals.untilReady(1)));
    const second = await world.end(totals.run(2, () => {}));
    await world.end(totals.waitFor((await world.end(accountsIn(world.open()).append(ones(5)))).position));
    await world.end(second.close());
    expect(await world.end(totals.current())).toBe(2);
  });

  it('follows a rollback and the next release, even in a read-only process', async () => {
    const world = new World();
    const reader = totalsIn(world);
    for (const versions of [[1], [1, 2], [1, 2, 3], [2, 1], [1], [1, 2]]) {
      const streams = world.open();
      const totals = new Projection(accountsIn(streams), 'totals');
      for (const version of versions)
        await world.end(totals.run(version, () => {}).then(() => totals.untilReady(version)));
      const { position } = await world.end(accountsIn(streams).append(ones(1)));
      for (const each of [totals, reader]) expect(await world.end(each.waitFor(position))).toBe(Math.max(...versions));
      await world.end(streams.close());
    }
  });

  it('with `concurrency: 1`, retries a record three times before other keys may overtake it', async () => {
    const world = new World();
    const stream = world.open().stream('s');
    const seen: number[] = [];
    await world.end(stream.append(ones(3)));
    const totals = new Projection(stream, 'totals');
    await world.end(
      totals.run(1, ({ offset }) => seen.push(offset) <= 4 && Promise.reject(unavailable()), {
        concurrency: 1,
        backoffMs: 10,
      }),
    );
    await world.end(totals.untilReady(1));
    expect(seen).toEqual([0, 0, 0, 0, 1, 2, 0]);
  });

  it('becomes ready after an outage', async () => {
    const world = new World();
    const changes: Partial<StreamEngine> = { append: () => Promise.reject(unavailable()) };
    const totals = new Projection(accountsIn(world.open(changes)), 'totals');
    await world.end(totals.run(1, () => {}));
    await world.run(40_000);
    expect([await world.end(totals.current()), world.reports[0]?.code]).toEqual([null, 'timeout']);
    delete changes.append;
    await world.end(totals.untilReady(1));
  });

  it('shares no state with a similarly named projection or a deleted stream', async () => {
    const world = new World();
    const stream = accountsIn(world.open());
    const totals = new Projection(stream, 'totals');
    const projector = await world.end(totals.run(1, () => {}));
    await world.end(totals.untilReady(1));
    expect(await world.end(new Projection(stream, 'total').status())).toEqual({ current: null, versions: [] });
    await world.end(projector.close());
    await world.end(stream.delete());
    expect(await world.end(totals.current())).toBeNull();
  });

  it('accepts names up to 40 characters and versions up to 999,999', async () => {
    const world = new World();
    const stream = accountsIn(world.open());
    const longest = new Projection(stream, 'n'.repeat(40));
    await world.end(longest.run(999_999, () => {}));
    await world.end(longest.untilReady(999_999));
    await expect(longest.run(1_000_000, () => {})).rejects.toThrow('version is 1000000');
    expect(() => new Projection(stream, 'n'.repeat(41))).toThrow('name is');
  });

  it('lists its versions in numeric order', async () => {
    const world = new World();
    const stream = accountsIn(world.open());
    for (const version of [9, 10, 2]) await world.end(stream.group(`totals-v${version}`).seek('start'));
    expect((await world.end(totalsIn(world).status())).versions).toMatchObject(
      [2, 9, 10].map((version) => ({ version, isReady: false })),
    );
  });

  it('reads every page of its version markers, and ignores unknown markers', async () => {
    const world = new World();
    const key = `${(await world.end(accountsIn(world.open()).status())).id}/totals`;
    const marks = ['ready', 'newer', 'ready'].map((mark, at) => ({ key, data: { mark, version: at + 1 } }));
    await world.end(world.open().stream('quorate.projections').append(marks));
    const read: StreamEngine['read'] = async (info, partition, from) => {
      const { records, end } = await world.engine.read(info, partition, from);
      return { records: records.slice(0, 1), next: from + 1, end };
    };
    expect(await world.end(new Projection(accountsIn(world.open({ read })), 'totals').current())).toBe(3);
  });

  it('reports a failure to store the ready marker to its own `onError`', async () => {
    const world = new World();
    const totals = new Projection(
      accountsIn(world.open({ append: () => Promise.reject(unavailable()) }, { timeoutMs: 100 })),
      'totals',
    );
    const reported = Promise.withResolvers<unknown>();
    await world.end(totals.run(1, () => {}, { onError: reported.resolve }));
    expect([await world.end(reported.promise), world.reports]).toMatchObject([{ code: 'timeout' }, []]);
  });
});

describe('a projection with several stopped versions', () => {
  /** Stores a ready version for each list of offsets by partition, starting with version 1. */
  async function stoppedAt(...versions: number[][]) {
    const world = new World();
    const stream = world.open().stream('s', { partitions: 2 });
    await world.end(stream.append(ones(70)));
    const info = await world.end(stream.status());
    const marks = world.open().stream('quorate.projections');
    const mark = (data: object) => world.end(marks.append({ key: `${info.id}/p`, data }));
    const seek = (version: number, offsets: number[]) =>
      world.end(world.engine.groups.seek(info, `p-v${version}`, new Map(offsets.entries())));
    for (const [at, offsets] of versions.entries()) {
      await seek(at + 1, offsets);
      await mark({ mark: 'ready', version: at + 1 });
    }
    const projection = new Projection(stream, 'p');
    /** Runs a version that makes no progress. */
    const run = (version: number) =>
      world.end(projection.run(version, (_, { signal }) => world.sleep(Infinity, signal), { drainMs: 0 }));
    const isReady = async (version: number) => (await world.end(projection.status())).versions[version - 1]!.isReady;
    return { world, mark, seek, run, isReady, current: () => world.end(projection.current()) };
  }

  it('chooses the version that has handled the most records over all partitions', async () => {
    expect(await (await stoppedAt([5, 0], [3, 3], [0, 5])).current()).toBe(2);
  });

  it('chooses the highest version if all have made the same progress', async () => {
    expect(await (await stoppedAt([3], [3], [3])).current()).toBe(3);
  });

  it('falls back to an older version on each call, until the newest is marked as restored', async () => {
    const { mark, current } = await stoppedAt([5], [3]);
    await mark({ mark: 'behind', version: 2, wasStopped: true });
    expect([await current(), await current()]).toEqual([1, 1]);
    await mark({ mark: 'behind', version: 2 });
    expect(await current()).toBeNull();
  });

  it('keeps a restarted version ready if no other version has passed it', async () => {
    const { run, isReady } = await stoppedAt([3], [3]);
    await run(2);
    expect(await isReady(2)).toBe(true);
  });

  it('marks a restarted version as not ready if at least one other version is ahead of it', async () => {
    const { run, isReady } = await stoppedAt([1], [5], [3]);
    await run(3);
    expect(await isReady(3)).toBe(false);
  });

  it('keeps a restarted version ready if it was passed only by a version that is not ready', async () => {
    const { mark, run, isReady } = await stoppedAt([5], [3]);
    await mark({ mark: 'behind', version: 1 });
    await run(2);
    expect(await isReady(2)).toBe(true);
  });

  it('keeps a running version ready when a second projector joins while it lags', async () => {
    const { seek, run, isReady } = await stoppedAt([1], [3]);
    await run(2);
    await seek(1, [5]);
    await run(2);
    expect(await isReady(2)).toBe(true);
  });

  it('counts a local projector as running from before it joins its group until it closes', async () => {
    const { world, run, current } = await stoppedAt([3], [3]);
    vi.spyOn(world.engine.groups, 'join').mockImplementation(() => {
      throw unavailable();
    });
    const projector = await run(1);
    expect(await current()).toBe(1);
    await world.end(projector.close());
    expect(await current()).toBe(2);
  });
});

it.each(['before', 'during'])(
  '`current` skips a version that is marked as behind %s the check of its database',
  async (when) => {
    const world = new World();
    const stream = world.open().stream('s', { partitions: 2 });
    const { id } = await world.end(stream.status());
    const marks = world.open().stream('quorate.projections');
    const mark = (mark: string) => marks.append({ key: `${id}/p`, data: { mark, version: 1 } });
    await world.end(mark('ready'));
    const projection = new Projection(stream, 'p', { database: sqliteDatabase(new DatabaseSync(':memory:')) });
    expect(await world.end(projection.current())).toBe(1);
    const { groups } = stream.parts.appender.log.link.engine;
    const get = groups.get.bind(groups);
    if (when === 'before') await world.end(mark('behind'));
    else vi.spyOn(groups, 'get').mockImplementationOnce((...args) => mark('behind').then(() => get(...args)));
    expect(await world.end(projection.current())).toBeNull();
  },
);

describe('`status()` of a projector', () => {
  it.each(['without', 'with'])('lists a failing record until it is handled, %s a database', async (mode) => {
    const world = new World();
    const stream = accountsIn(world.open());
    const database = sqliteDatabase(new DatabaseSync(':memory:'), { clock: world.clock });
    const handler = vi.fn().mockRejectedValue(new Error('a bug'));
    const options = { maxBackoffMs: 1000, ...(mode === 'with' && { database }) };
    const projector = await world.end(new Projection(stream, 'totals').run(1, handler, options));
    await world.run(1000);
    expect(projector.status()).toEqual({ state: 'consuming', running: 0, handled: 0, retried: 0, problems: [] });
    await world.end(stream.append(ones(1)));
    await world.run(3000);
    expect(projector.status().problems).toEqual([expect.stringMatching(/^partition \d+: the record .*a bug$/)]);
    handler.mockResolvedValue(undefined);
    await world.run(3000);
    expect(projector.status()).toMatchObject({ handled: 1, problems: [] });
    await world.end(projector.close());
    expect(projector.status()).toMatchObject({ state: 'closed', handled: 1, problems: [] });
  });

  it('shows an outage of the engine until it ends', async () => {
    const world = new World();
    const changes: Partial<StreamEngine> = {};
    const projector = await world.end(new Projection(accountsIn(world.open(changes)), 'totals').run(1, () => {}));
    await world.run(1000);
    changes.read = () => Promise.reject(unavailable());
    await world.end(accountsIn(world.open()).append(ones(1)));
    await world.run(10_000);
    expect(projector.status().problems).toEqual([unavailable().message]);
    delete changes.read;
    await world.run(10_000);
    expect(projector.status()).toMatchObject({ handled: 1, problems: [] });
  });

  it('shows that the version cannot be marked as ready', async () => {
    const world = new World();
    const changes: Partial<StreamEngine> = { append: () => Promise.reject(new FinalError('read only')) };
    const projector = await world.end(new Projection(accountsIn(world.open(changes)), 'totals').run(1, () => {}));
    await world.run(10_000);
    expect(projector.status().problems).toContain('version 1 is not yet marked as ready: read only');
    delete changes.append;
    await world.run(10_000);
    expect(projector.status().problems).toEqual([]);
  });
});
