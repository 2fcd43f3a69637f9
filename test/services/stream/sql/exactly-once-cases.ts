import { expect, it } from 'vitest';
import type { Database, Query } from '../../../../src/entries/sql.ts';
import { PositionTable } from '../../../../src/services/stream/groups/position-table.ts';
import { until } from '../../../support/until.ts';
import type { DatabaseFixture } from '../../transaction/databases.ts';
import { intercepted, newName, streamOn } from './fixtures.ts';

export function exactlyOnceCases(fixture: DatabaseFixture): void {
  /** Creates a stream with three records, and a table for the handlers' writes. */
  async function setUp() {
    const name = newName();
    const stream = await streamOn(fixture.database, name);
    await fixture.database.connection((query) => query(`CREATE TABLE done_${name} (data varchar(9))`));
    await stream.append(['a', 'b', 'c'].map((data) => ({ data })));
    const write = ({ data }: { data: string }, { query }: { query: Query }) =>
      query(`INSERT INTO done_${name} VALUES ('${data}')`);
    const done = async (): Promise<string> => {
      await stream.group('g').untilCaughtUp();
      const rows = await fixture.database.connection((query) => query(`SELECT data FROM done_${name} ORDER BY data`));
      return rows.map((row) => row['data']).join('');
    };
    return { name, stream, write, done };
  }

  /** The same database, with `instead` intercepting a handler's first COMMIT. */
  function atCommit(instead: (send: () => Promise<unknown>) => Promise<unknown>): Database {
    let state = 'waiting';
    return intercepted(fixture.open(), (text, send) => {
      if (state === 'waiting' && text.startsWith('INSERT INTO done_')) state = 'armed';
      return state === 'armed' && text === 'COMMIT' ? ((state = 'over'), instead(send)) : send();
    });
  }

  it.each(['answer', 'request'])('applies each record once when the COMMIT %s is lost', async (lost) => {
    const { stream, write, done } = await setUp();
    const database = atCommit(async (send) => {
      if (lost === 'answer') await send();
      throw Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    });
    stream.consume('g', write, { database });
    expect(await done()).toBe('abc');
  });

  it('redelivers records after a seek, but not after a restart', async () => {
    const { stream, write, done } = await setUp();
    const consumer = stream.consume('g', write, { database: fixture.database });
    expect(await done()).toBe('abc');
    await stream.group('g').seek('start');
    expect(await done()).toBe('aabbcc');
    await consumer.close();
    await stream.append({ data: 'd' });
    stream.consume('g', write, { database: fixture.database });
    expect(await done()).toBe('aabbccd');
  });

  it.each(['finished', 'pending', 'paused'])(
    'applies a dead-lettered record only once after a seek to the start (seek state: %s)',
    async (seek) => {
      const { stream, write, done } = await setUp();
      const options = { database: fixture.database, maxAttempts: 1, onError: () => {} };
      const broken = stream.consume('g', () => Promise.reject(new Error('a bug')), options);
      expect(await done()).toBe('');
      await broken.close();
      if (seek === 'paused') await broken.group.pause();
      await broken.group.seek('start');
      const fixed = stream.consume('g', write, options);
      if (seek === 'finished') await done();
      if (seek === 'paused') await expect(fixed.replayDead()).rejects.toMatchObject({ code: 'conflict' });
      await fixed.group.resume();
      await fixed.replayDead();
      expect(await done()).toBe('abc');
    },
  );

  it('stops with `foreign-position` if the records were restored but the position was not', async () => {
    const { stream, write, done } = await setUp();
    const { id } = await stream.status();
    const codes: unknown[] = [];
    const onError = (error: unknown) => void codes.push((error as { code?: string }).code);
    stream.consume('g', write, { database: fixture.database, onError });
    expect(await done()).toBe('abc');
    await fixture.database.connection((query) =>
      query(`UPDATE quorate_stream_records SET id = 'other' WHERE place = 2 AND part = '${id}/0'`),
    );
    await stream.append({ data: 'd' });
    await until(async () => codes.length >= 2);
    expect(codes.slice(0, 2)).toEqual(['foreign-position', 'foreign-position']);
    await stream.group('g').seek('start');
    expect(await done()).toBe('aabbccd');
  });

  it("rolls back a hung handler's transaction when the consumer closes", async () => {
    const { stream, write, done } = await setUp();
    const [begun, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const database = intercepted(fixture.open(), (text, send) =>
      text === 'ROLLBACK' ? send().finally(ended.resolve) : send(),
    );
    const hang = (...values: Parameters<typeof write>) =>
      write(...values).then(() => (begun.resolve(), Promise.withResolvers<void>().promise));
    const consumer = stream.consume('g', hang, { database, drainMs: 0, onError: () => {} });
    await begun.promise;
    await Promise.all([consumer.close(), ended.promise]);
    stream.consume('g', write, { database: fixture.database });
    expect(await done()).toBe('abc');
  });

  it('does not dead-letter the next record for an SQL error that a handler caught', async () => {
    const { stream, write, done } = await setUp();
    let isFirst = true;
    stream.consume(
      'g',
      async (record, delivery) => {
        await write(record, delivery);
        if (record.data !== 'b' || !isFirst) return;
        isFirst = false;
        await delivery.query('SELECT nothing FROM nowhere').catch(() => null);
      },
      { database: fixture.database, maxAttempts: 1, onError: () => {} },
    );
    await done();
    expect(await stream.group('g').deadLetters()).not.toContainEqual(expect.objectContaining({ data: 'c' }));
  });

  it("rolls back a dead-lettered record's writes, and applies it once on replay", async () => {
    const { stream, write, done } = await setUp();
    let isBroken = true;
    const options = { database: fixture.database, maxAttempts: 2, backoffMs: 1 };
    const consumer = stream.consume(
      'g',
      async (record, delivery) => {
        await write(record, delivery);
        if (isBroken && record.data === 'b') await delivery.query('SELECT nothing FROM nowhere');
      },
      options,
    );
    expect(await done()).toBe('ac');
    expect(await consumer.replayDead()).toBe(1); // and it is dead-lettered again
    expect(await stream.group('g').deadLetters()).toMatchObject([{ data: 'b', attempts: 2 }]);
    isBroken = false;
    expect([await consumer.replayDead(), await consumer.replayDead()]).toEqual([1, 0]);
    expect(await done()).toBe('abc');
  });

  it('applies a dead letter once even if a database restore also redelivers its record', async () => {
    const { name, stream, write, done } = await setUp();
    const options = { database: fixture.database, table: `at_${name}`, maxAttempts: 1, log: () => {} };
    const broken = stream.consume('g', () => Promise.reject(new Error('bug')), options);
    await done();
    await broken.close();
    await fixture.database.connection((query) => query(`UPDATE ${options.table} SET place = 0`));
    await stream.consume('g', write, options).replayDead();
    expect(await done()).toBe('abc');
    await stream.group('g').seek('start');
    expect(await done()).toBe('aabbcc');
  });

  it('prevents a former owner from committing or applying a stale seek', async () => {
    const table = new PositionTable(fixture.database, 'quorate_stream_positions');
    const name = newName();
    const lost = new Error('lost');
    const claim = (owner: string, seek: { id: string; offset: number } | null, requireValid = (): void => {}) =>
      table.claim({ name, owner }, { offset: null, isCopy: false, seek, requireValid }, async () => 0);
    const write = (owner: string, offset: number) =>
      fixture.database.transaction((query) => table.write(query, { name, owner }, { offset, death: null }, 2));
    await claim('old', null);
    await claim('new', { id: 'second', offset: 2 });
    await expect(write('old', 1)).rejects.toMatchObject({ code: 'not-held' });
    await write('new', 5);
    await expect(
      claim('late', { id: 'first', offset: 1 }, () => {
        throw lost;
      }),
    ).rejects.toBe(lost);
    expect(await claim('again', { id: 'second', offset: 2 })).toMatchObject({ offset: 5 });
  });

  // On SQLite, the open transaction would block all writers.
  it.runIf(fixture.dialect !== 'sqlite')(
    'applies each record once when a former owner resumes its open transaction',
    async () => {
      const { name, stream, write, done } = await setUp();
      const [inside, thawed, ended] = [
        Promise.withResolvers<void>(),
        Promise.withResolvers<void>(),
        Promise.withResolvers<string>(),
      ];
      let isCut = false;
      const cut = intercepted(fixture.open(), (_, send) => (isCut ? thawed.promise.then(send) : send()));
      const database = intercepted(fixture.open(), async (text, send) => {
        // Freeze the old owner after it has passed all its local checks.
        if (text.includes('SET place')) await ((isCut = true), inside.resolve(), thawed.promise);
        const rows = await send();
        // Ignore COMMIT, which a position poll may send meanwhile.
        if (isCut && text === 'ROLLBACK') ended.resolve(text);
        return rows;
      });
      (await streamOn(cut, name)).consume('g', write, { database, ttlMs: 2000 });
      await inside.promise;
      stream.consume('g', write, { database: fixture.database });
      expect(await done()).toBe('abc');
      thawed.resolve();
      expect(await ended.promise).toBe('ROLLBACK');
      expect(await done()).toBe('abc');
    },
  );

  it.runIf(fixture.dialect === 'postgres')('keeps consuming when an owner freezes just before its COMMIT', async () => {
    const { stream, write, done } = await setUp();
    const thawed = Promise.withResolvers<void>();
    let isFrozen = false;
    const database = atCommit((send) => ((isFrozen = true), thawed.promise.then(send)));
    stream.consume('g', write, { database });
    await until(async () => isFrozen);
    await fixture.database.connection((query) => query('UPDATE quorate_stream_positions SET owner = owner'));
    thawed.resolve();
    expect(await done()).toBe('abc');
  });
}
