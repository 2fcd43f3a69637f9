import pg from 'pg';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Outbox, type Database, type FailingMessage, type Message } from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';
import { connectionReset, intercept, withClock, type Interceptor } from '../intercept.ts';
import { Latch } from '../latch.ts';

export function outboxCases(fixture: DatabaseFixture): void {
  let clock: VirtualClock;
  let database: Database;
  let table: string;
  let outbox: Outbox;
  let sent: string[];
  let tables = 0;
  beforeEach(async () => {
    clock = new VirtualClock(0, 1e12);
    database = withClock(fixture.database, clock);
    table = `outbox_${++tables}`;
    outbox = new Outbox(database, { table });
    await outbox.createTable();
    sent = [];
  });
  const add = (...messages: readonly string[]): Promise<void> =>
    database.transaction(async (query) => {
      for (const body of messages) await outbox.add(query, { key: body[0]!, body });
    });
  const send = ({ body }: Message<string>): void => void sent.push(body);
  const sentOf = (key: string): string[] => sent.filter((body) => body.startsWith(key));

  it('sends each message once, in order per key', async () => {
    await add('a1', 'b1', 'a2', 'b2', 'a3');
    await using relay = outbox.relay(send);
    await relay.idle();
    await relay.idle();
    expect([sentOf('a'), sentOf('b')]).toEqual([
      ['a1', 'a2', 'a3'],
      ['b1', 'b2'],
    ]);
    expect(await outbox.status()).toEqual({ waiting: 0, failing: 0, oldestMs: 0 });
  });

  it('sends no message from a transaction that rolled back', async () => {
    const failure = new Error('no money');
    const failing = database.transaction(async (query) => {
      await outbox.add(query, { key: 'a', body: 'a1' });
      throw failure;
    });
    await expect(failing).rejects.toBe(failure);
    await using relay = outbox.relay(send);
    await relay.idle();
    expect(sent).toEqual([]);
  });

  it('immediately sends a message committed by the same process', async () => {
    const arrival = new Latch<unknown>();
    await using relay = outbox.relay(({ body }) => arrival.come(body));
    await relay.idle();
    await add('a1'); // the clock is frozen, so only the commit can wake the relay
    expect(await arrival.comes).toBe('a1');
  });

  it('finds messages added by other processes at the next poll', async () => {
    const arrival = new Latch<unknown>();
    await using relay = outbox.relay(({ body }) => arrival.come(body), { pollMs: 500 });
    await relay.idle();
    const elsewhere = new Outbox(fixture.database, { table });
    await fixture.database.transaction((query) => elsewhere.add(query, { key: 'a', body: 'a1' }));
    clock.advance(500);
    expect(await arrival.comes).toBe('a1');
  });

  it('blocks only the key of a failing message, with increasing backoff', async () => {
    await add('a1', 'a2', 'b1');
    let failures = 0;
    const options = { pausesMs: [1000, 5000] };
    await using relay = outbox.relay((message: Message<string>) => {
      if (message.body === 'a1' && failures++ < 3) throw new Error('no answer');
      send(message);
    }, options);
    for (const [ms, expected] of [
      [0, 1],
      [999, 1],
      [1, 2],
      [4999, 2],
      [1, 3],
      [4999, 3],
    ] as const) {
      clock.advance(ms);
      await relay.idle();
      expect([failures, sent]).toEqual([expected, ['b1']]);
    }
    await add('a3', 'b2');
    await relay.idle();
    expect(sent).toEqual(['b1', 'b2']);
    clock.advance(1);
    await relay.idle();
    expect(sentOf('a')).toEqual(['a1', 'a2', 'a3']);
  });

  it('calls onAlarm for a message that keeps failing, and lets an operator drop or retry it', async () => {
    await add('a1', 'a2');
    let isUp = false;
    const alarms: FailingMessage[] = [];
    const options = { pausesMs: [1000], alarmAfter: 2, onAlarm: (message: FailingMessage) => alarms.push(message) };
    const answer = (message: Message<string>): { ok: boolean; status: number } => {
      if (isUp) send(message);
      return { ok: isUp, status: 503 }; // as fetch does
    };
    await using relay = outbox.relay(answer, options);
    await relay.idle();
    expect(alarms).toEqual([]);
    clock.advance(1000);
    await relay.idle();
    expect(alarms).toMatchObject([{ key: 'a', attempts: 2, reason: 'the receiver answered with status 503' }]);
    expect(await outbox.failing()).toEqual(alarms);
    const [{ id }] = alarms as [FailingMessage];
    expect(await outbox.drop('other')).toBe(false);
    expect(await outbox.drop(id)).toBe(true);
    await relay.idle();
    const [next] = await outbox.failing();
    isUp = true;
    expect(await outbox.retry(next!.id)).toBe(true);
    await relay.idle();
    expect(sent).toEqual(['a2']);
  });

  it('`drop` and `retry` affect only the given message, and preserve the order of its key', async () => {
    await add('a1', 'b1', 'c1', 'a2', 'b2', 'c2');
    let isUp = false;
    await using relay = outbox.relay((message: Message<string>) => (isUp ? send(message) : { ok: false }), {
      onError() {},
    });
    await relay.idle();
    const ids = new Map((await outbox.failing()).map(({ key, id }) => [key, id]));
    isUp = true;
    await outbox.drop(ids.get('b')!);
    await outbox.retry(ids.get('c')!);
    await relay.idle();
    expect([...'abc'].map(sentOf)).toEqual([[], ['b2'], ['c1', 'c2']]);
    clock.advance(37);
    expect(await outbox.status()).toEqual({ waiting: 2, failing: 1, oldestMs: 37 });
  });

  it('stores a failure reason that contains a NUL byte or a lone surrogate', async () => {
    await add('a1');
    await using relay = outbox.relay(() => {
      throw new Error('unexpected NUL \0 and half \ud83d');
    });
    await relay.idle();
    expect(await outbox.failing()).toMatchObject([{ reason: 'unexpected NUL \ufffd and half \ufffd' }]);
  });

  it('aborts a send that exceeds timeoutMs, and retries it', async () => {
    await add('a1');
    const begun = new Latch<AbortSignal>();
    await using relay = outbox.relay(
      (message: Message<string>, { signal }) => {
        if (message.attempt === 2) return send(message);
        begun.come(signal);
        return new Promise((resolve) => signal.addEventListener('abort', resolve));
      },
      { timeoutMs: 2000, pausesMs: [0] },
    );
    const signal = await begun.comes;
    clock.advance(2000);
    await relay.idle();
    expect([signal.aborted, sent]).toEqual([true, ['a1']]);
  });

  it('sends at most `concurrency` messages at once', async () => {
    await add(...'abcdefghijklmnopqrstuvwxyz');
    let [inFlight, most] = [0, 0];
    const options = { concurrency: 3 };
    await using relay = outbox.relay(async (message: Message<string>) => {
      most = Math.max(most, ++inFlight);
      await new Promise((resolve) => setImmediate(resolve));
      inFlight--;
      send(message);
    }, options);
    await relay.idle();
    expect([most, sent.length]).toEqual([3, 26]);
  });

  it('keeps sending other keys while a key with many messages is slow', async () => {
    await add(...Array.from({ length: 250 }, (_, i) => `a${i}`), 'b');
    const blocked = new Latch();
    const other = new Latch();
    await using relay = outbox.relay(async (message: Message<string>) => {
      if (message.key === 'b') other.come();
      else await blocked.comes;
      send(message);
    });
    await other.comes;
    blocked.come();
    await relay.idle();
    expect(sentOf('a')).toEqual(Array.from({ length: 250 }, (_, i) => `a${i}`));
  });

  it('`close` waits for sends in flight, and leaves the remaining messages to the next relay', async () => {
    await add('a1', 'a2');
    const begun = new Latch();
    const end = new Latch();
    const first = outbox.relay(async (message: Message<string>) => {
      begun.come();
      await end.comes;
      send(message);
    });
    await begun.comes;
    const closed = first.close();
    end.come();
    await closed;
    expect(sent).toEqual(['a1']);
    await using second = outbox.relay(send);
    await second.idle();
    expect(sent).toEqual(['a1', 'a2']);
  });

  describe('with several relays', () => {
    const keys = [...'abcdefghijklmnopqrstuvwxyz'];

    it('splits the keys between relays without duplicating or reordering messages', async () => {
      const counts = [0, 0];
      const count = (relay: 0 | 1) => (message: Message<string>) => {
        counts[relay]!++;
        send(message);
      };
      await using first = outbox.relay(count(0), { ttlMs: 3000 });
      await first.idle();
      await using second = outbox.relay(count(1), { ttlMs: 3000 });
      for (const relay of [second, first, second]) {
        clock.advance(1000);
        await relay.idle();
      }
      for (const n of [1, 2, 3]) await add(...keys.map((key) => `${key}${n}`));
      await Promise.all([first.idle(), second.idle()]);
      expect(sent).toHaveLength(3 * keys.length);
      for (const key of keys) expect(sentOf(key)).toEqual([1, 2, 3].map((n) => `${key}${n}`));
      expect(Math.min(...counts)).toBeGreaterThan(0);
    });

    // In SQLite a frozen writer stops all others.
    it.runIf(fixture.dialect !== 'sqlite')(
      'takes over, with a warning, from a process that freezes after any lease statement',
      async () => {
        const log = vi.fn();
        await using healthy = outbox.relay(send, { ttlMs: 3000, log });
        for (const at of [1, 2, 3, 4]) {
          const [frozen, thawed] = [new Latch(), new Latch()];
          let count = 0;
          const freeze: Interceptor = async (text, run) => {
            const rows = await run();
            if (text.includes('_owners') && ++count === at) await (frozen.come(), thawed.comes);
            return rows;
          };
          const other = new Outbox(intercept(fixture.database, freeze, new VirtualClock()), { table }).relay(send);
          await frozen.comes;
          await add(...keys);
          for (let i = 0; i < 5; i++) await (clock.advance(1000), healthy.idle());
          expect(sent.splice(0).sort()).toEqual(keys);
          thawed.come();
          await other.close();
        }
        expect(log).toHaveBeenCalledWith('warn', expect.stringContaining('take over'), { code: 'relay-lost' });
      },
    );

    it('takes over from a process that died', async () => {
      let isDead = false;
      const dying = intercept(
        fixture.database,
        (_, run) => (isDead ? Promise.reject(connectionReset()) : run()),
        clock,
      );
      await using first = new Outbox(dying, { table }).relay(send);
      await first.idle();
      isDead = true;
      await add(...keys);
      await using second = outbox.relay(send, { ttlMs: 10_000 });
      await second.idle();
      clock.advance(6667);
      await second.idle();
      expect(sent).toEqual([]);
      clock.advance(3334);
      await second.idle();
      expect(sent).toEqual(keys);
    });
  });

  it('`notify` wakes other processes through PostgreSQL NOTIFY, and throws on other databases', async () => {
    const make = (): Outbox => new Outbox(database, { table, notify: true });
    if (fixture.dialect !== 'postgres') return expect(make).toThrow('only PostgreSQL has NOTIFY');
    const client = new pg.Client({ host: '127.0.0.1', port: fixture.server!.port, user: 'postgres' });
    await client.connect();
    const notified = new Latch<string>();
    client.on('notification', ({ channel }) => notified.come(channel));
    await client.query('LISTEN quorate_outbox');
    await database.transaction((query) => make().add(query, { key: 'a', body: 'a1' }));
    expect(await notified.comes).toBe('quorate_outbox');
    await client.end();
  });

  it('refuses a body of more than a million characters', async () => {
    const adding = add('a'.repeat(1_000_000)); // plus two quotation marks in JSON
    await expect(adding).rejects.toMatchObject({ code: 'too-large' });
    await add('a'.repeat(999_998));
    expect((await outbox.status()).waiting).toBe(1);
  });

  // SQLite runs only one transaction at a time.
  it.runIf(fixture.dialect !== 'sqlite')(
    'deletes sent messages while another transaction is adding a message',
    async () => {
      await add(...'abcdefghijklmnopqrstuvwxy');
      await database.transaction(async (query) => {
        await outbox.add(query, { key: 'z', body: 'z' });
        await using relay = outbox.relay(send);
        await relay.idle();
      });
      expect((await outbox.status()).waiting).toBe(1);
    },
  );

  it.runIf(fixture.dialect === 'mysql')('sends each message once when autocommit is off', async () => {
    await database.connection((query) => query('SET GLOBAL autocommit = 0'));
    try {
      await using relay = new Outbox(withClock(fixture.open(), clock), { table }).relay(send);
      for (const body of ['a1', 'a2', 'a3']) await add(body).then(() => relay.idle());
      expect([sent, (await outbox.status()).waiting]).toEqual([['a1', 'a2', 'a3'], 0]);
    } finally {
      await database.connection((query) => query('SET GLOBAL autocommit = 1'));
    }
  });

  it.runIf(fixture.dialect === 'postgres')(
    'polls PostgreSQL with an index scan and no per-row subquery, even with a large backlog',
    async () => {
      const polls: string[] = [];
      const recording = intercept(
        fixture.database,
        (text, run) => (text.includes('UNION') && polls.push(text), run()),
        clock,
      );
      await using relay = new Outbox(recording, { table }).relay(send);
      await relay.idle();
      const plan = await database.transaction(async (query) => {
        await query(`INSERT INTO ${table} (message_id, message_key, key_range, body, added, due)
        SELECT n, repeat('k', 60) || n, n % 16, '1', 0, n % 2 * 9e12 FROM generate_series(1, 10000) n`);
        await query(`ANALYZE ${table}`);
        await query("SET LOCAL work_mem = '64kB'");
        return JSON.stringify(await query(`EXPLAIN ${polls[0]!}`));
      });
      expect(plan).toContain(`Index Scan using ${table}_pkey`);
      expect(plan).not.toMatch(/SubPlan|Nested Loop/);
    },
  );

  // SQLite runs only one transaction at a time.
  it.runIf(fixture.dialect !== 'sqlite')('sends a message that was added first but committed last', async () => {
    await using relay = outbox.relay(send);
    const late = new Latch();
    const added = new Latch();
    const slow = database.transaction(async (query) => {
      await outbox.add(query, { key: 'a', body: 'a1' });
      added.come();
      await late.comes;
    });
    await added.comes;
    await add('b1');
    await relay.idle();
    expect(sent).toEqual(['b1']);
    late.come();
    await slow;
    await relay.idle();
    expect(sent).toEqual(['b1', 'a1']);
  });
}
