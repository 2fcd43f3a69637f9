import { describe, expect, it, onTestFinished } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { templateQuery } from '../../../../src/entries/sql.ts';
import { isThorough } from '../../../support/budget.ts';
import { until } from '../../../support/until.ts';
import { onEachServer } from '../../transaction/databases.ts';
import { browseCases } from '../browse-cases.ts';
import { begin, jobFixtureOn, intercepted } from './fixtures.ts';
import { openQueue, REPLACE, testMerges } from './merge-cases.ts';

onEachServer('the SQL job engine', (here) => {
  const keyed = (...ids: string[]) => ids.map((id) => ({ id, key: 'k' }));

  browseCases(async () => {
    const jobs = sqlJobs({ database: here.database });
    await jobs.createTables();
    return jobs;
  });

  describe('`ifWaiting` with `query`', () => {
    testMerges(here);

    it.each(['replace', 'keep'] as const)(
      'with `%s`, blocks nothing, and runs if the waiting job starts before the commit',
      async (ifWaiting) => {
        const { queue, commit, drain } = await openQueue(here.database);
        await commit(1);
        const open = await begin(here.database);
        await queue.add(4, { key: 'k', ifWaiting, query: open.query });
        await queue.add(2, REPLACE);
        await commit(3);
        expect(await drain()).toEqual([3]);
        await open.commit();
        expect(await drain()).toEqual([4]);
      },
    );

    it('merges the jobs of 20 keys in one claim', async () => {
      const { queue, drain } = await openQueue(here.database);
      const jobs = Array.from({ length: 60 }, (_, input) => ({ input, key: `é${input % 20}` }));
      await here.database.transaction((query) => queue.addMany(jobs, { ifWaiting: 'replace', query }));
      expect((await drain()).sort((a, b) => a - b)).toEqual(jobs.slice(40).map(({ input }) => input));
    });
  });

  it.each(['another server answers', 'a claim has failed'])(
    'keeps the tokens of a key increasing after lost writes, if %s',
    async (sign) => {
      let [isDown, isReplica] = [false, false];
      const database = intercepted(
        here.database,
        (_, send) => (isDown ? Promise.reject(new Error('down')) : send()),
        (text) =>
          isReplica ? text.replace('pg_postmaster_start_time()', 'to_timestamp(0)').replace('@@server_id', '99') : text,
      );
      const bench = await jobFixtureOn(database, database, 'failover');
      await bench.add(...keyed('a'));
      const first = await bench.claimNext('a');
      await bench.finish([first]);
      const reset = `TRUNCATE failover_notes ${here.dialect === 'postgres' ? 'RESTART IDENTITY' : ''}`;
      await here.database.connection((query) => query(reset));
      isReplica = sign === 'another server answers';
      isDown = !isReplica;
      if (isDown) await expect(bench.claimOnly([])).rejects.toThrow('down');
      isDown = false;
      await bench.add(...keyed('b'));
      expect((await bench.claimNext('b')).token).toBeGreaterThan(first.token);
    },
  );

  it('finds its tables through `templateQuery`, which sends each use of a parameter separately', async () => {
    await using jobs = sqlJobs({ database: here.database });
    const marker = (index: number) => (here.dialect === 'postgres' ? `$${index}` : '?');
    await here.database.transaction((own) => {
      const query = templateQuery((parts, ...values) =>
        own(
          parts.reduce((text, part, index) => text + marker(index) + part),
          values,
        ),
      );
      return jobs.queue('templated').add(1, { query });
    });
    expect(await jobs.queue('templated').counts()).toMatchObject({ waiting: 1 });
  });

  it("creates its tables outside the user's first transaction, so that they survive a rollback", async () => {
    const jobs = sqlJobs({ database: here.database, prefix: 'beside' });
    onTestFinished(() => jobs.close());
    const open = await begin(here.database);
    await jobs.queue('q').add(1, { query: open.query });
    await open.rollBack();
    expect(await jobs.queue('q').counts()).toMatchObject({ waiting: 0 });
  });

  it('does not block other operations while a transaction that added jobs is open', async () => {
    const bench = await jobFixtureOn(here.database, here.database, 'small');
    const { engine, queue } = bench;
    await bench.add(...keyed('a'), 'known');
    const open = await begin(here.database);
    const family = { id: 'parent', children: { group: 'g', jobs: bench.jobs('child') } };
    const added = await engine.add(bench.jobs(...keyed('late'), 'known', family), { query: open.query });
    expect(added).toEqual([true, false, true]);
    await bench.add(...keyed('b'), { ...family, id: 'other', children: { group: 'h', jobs: bench.jobs('its') } });
    const limits = { concurrency: 9, keyRate: { limit: 9, windowMs: 1 } };
    for (const job of await bench.claimOnly(['a', 'known', 'its'], limits)) await bench.settle(job, { type: 'done' });
    for (const job of await bench.claimOnly(['b', 'other'])) await bench.settle(job, { type: 'dead' });
    expect(await engine.retry(queue, ['b'])).toEqual([true]);
    expect(await engine.remove(queue, ['b', 'other', 'late'])).toEqual([true, true, false]);
    expect(await engine.sweep(queue, { state: 'done', maxAgeMs: 0, maxCount: 0 })).toBe(3);
    expect(await bench.add('known')).toEqual([true]); // sorts next to an id that the open transaction added
    await open.commit();
    await bench.claimOnly(['late', 'child', 'known']);
  });

  it.each(['before it starts', 'while it runs', 'after it ended'])(
    'runs jobs whose transaction commits after a later job with the same key was added (%s)',
    async (when) => {
      const bench = await jobFixtureOn(here.database);
      const open = await begin(here.database);
      await bench.engine.add(bench.jobs(...keyed('a', 'b')), { query: open.query });
      await bench.add(...keyed('c'));
      await bench.engine.counts(bench.queue); // promotes `c` to the head of its key
      if (when === 'before it starts') await open.commit();
      const [job] = await bench.claimOnly(['c']);
      if (when === 'while it runs') await open.commit().then(() => bench.assertNone());
      await bench.settle(job!, { type: 'done' });
      if (when === 'after it ended') await bench.assertNone().then(open.commit);
      for (const id of ['a', 'b']) await bench.settle((await bench.claimOnly([id]))[0]!, { type: 'done' });
    },
  );

  it('still adds jobs with other keys while an open transaction blocks one `add`', async () => {
    const jobs = sqlJobs({ database: here.database, prefix: 'aside' });
    onTestFinished(() => jobs.close());
    await jobs.createTables();
    const [queue, open] = [jobs.queue('q'), await begin(here.database)];
    await queue.add(1, { id: 'same', query: open.query });
    const waiting = [queue.add(2, { id: 'same', key: 'k' })];
    await queue.counts(); // so that the following adds go in a separate request
    waiting.push(queue.add(3, { key: 'k' }));
    await queue.add(4, { key: 'other' }).finally(open.rollBack);
    await Promise.all(waiting);
    const { jobs: all } = await queue.list('waiting');
    expect(all.filter(({ key }) => key === 'k')).toMatchObject([{ input: 2 }, { input: 3 }]);
  });

  it.each(['commit', 'rollBack'] as const)(
    "makes an add of the same id wait for the open transaction's %s",
    async (end) => {
      const bench = await jobFixtureOn(here.database);
      const open = await begin(here.database);
      await bench.engine.add(bench.jobs('same'), { query: open.query });
      const adding = bench.add('before', { id: 'same', children: { group: bench.queue, jobs: bench.jobs('child') } });
      const waits =
        here.dialect === 'postgres'
          ? 'pg_locks WHERE NOT granted'
          : "information_schema.processlist WHERE info LIKE 'INSERT%'";
      await until(async () => (await here.database.connection((query) => query(`SELECT 1 FROM ${waits}`))).length > 0);
      await open[end]();
      expect(await adding).toEqual([true, end === 'rollBack']);
      await bench.claimOnly(['before', end === 'commit' ? 'same' : 'child']);
    },
  );

  it.each([null, 'k'])('returns the same job to racing requests with the same claim id (key: %s)', async (key) => {
    const bench = await jobFixtureOn(here.database);
    await bench.add(...Array.from({ length: 12 }, (_, at) => ({ id: `${at}`, key: key && `${at}` })));
    for (const id of ['x', 'y', 'z'])
      await Promise.all([true, false, true].map((isRepeat) => bench.claim({ id, isRepeat, maxJobs: 1 })));
    await bench.claim({ id: 'x' });
    expect(await bench.engine.counts(bench.queue)).toMatchObject({ running: 3 });
  });

  it('recovers when a process freezes while holding a queue lock', async () => {
    const [frozen, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let isArmed = false;
    const freezing = intercepted(here.database, async (text, send) => {
      if (isArmed && text.startsWith('UPDATE')) await (frozen.resolve(), thawed.promise);
      return send();
    });
    const bench = await jobFixtureOn(here.database, freezing);
    const limits = { concurrency: 5 };
    await bench.add('a', 'b');
    await bench.other.queues();
    isArmed = true;
    const claiming = bench.claim({ limits, maxJobs: 1 }, bench.other);
    await frozen.promise;
    await bench.claimNext('b');
    await bench.claimNext('a', { limits });
    thawed.resolve();
    await expect(claiming).rejects.toMatchObject({ code: 'unavailable' });
  });

  it.runIf(isThorough)('preserves per-key order across several engines, transactions and a server crash', async () => {
    const databases = [here.open(), here.open(), here.open()];
    const all = databases.map((database) => sqlJobs({ database, onError: () => {} }));
    onTestFinished(async () => void (await Promise.all(all.map((jobs) => jobs.close()))));
    const queues = all.map((jobs) => jobs.queue<number>('ordered'));
    const seen: number[][] = [[], [], []];
    for (const queue of queues)
      queue.work(({ key, input }) => void seen[Number(key)]!.push(input), { concurrency: 2, ttlMs: 2000 });
    const inputs = Array.from({ length: 20 }, (_, input) => input);
    const addAll = (part: number[]) =>
      Promise.all(
        queues.map(async (queue, key) => {
          for (const input of part) {
            const options = { key: `${key}`, id: `${key}-${input}` };
            if (input % 2 === 0) await queue.add(input, options);
            else
              await until(() =>
                databases[key]!.transaction((query) => queue.add(input, { ...options, query })).then(() => true),
              );
          }
        }),
      );
    await addAll(inputs.slice(0, 10));
    await here.server!.restart();
    await addAll(inputs.slice(10));
    await until(async () => (await queues[0]!.counts()).done === 60);
    for (const list of seen) expect(list.filter((input, at) => input !== list[at - 1])).toEqual(inputs);
  });
});
