import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Notifications, Outbox, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import { leaseTable, RangeLeases } from '../../../../src/services/transaction/messages/range-leases.ts';
import { skewedClock, YEAR_MS } from '../../../support/skewed-clock.ts';
import { connectionReset, intercept, withClock } from '../intercept.ts';
import { Latch } from '../latch.ts';
import { leasedTable } from './leased-table.ts';

let clock: VirtualClock;
let outbox: Outbox;
/** Statements that match this pattern fail. */
let failing: RegExp | null;
let sent: unknown[];
beforeEach(async () => {
  [clock, failing, sent] = [new VirtualClock(0, 1e12), null, []];
  const database = sqliteDatabase(new DatabaseSync(':memory:'));
  outbox = new Outbox(
    intercept(database, (text, run) => (failing?.test(text) ? Promise.reject(connectionReset()) : run()), clock),
  );
  await outbox.createTable();
});

const add = (...bodies: unknown[]) =>
  outbox.database.transaction(async (query) => {
    for (const body of bodies) await outbox.add(query, { key: 'all', body });
  });
const send = ({ body }: { readonly body: unknown }): void => void sent.push(body);

/** Advances the clock in steps of 100 ms, letting pending statements finish after each step. */
async function advance(ms: number): Promise<void> {
  for (let left = ms; left >= 0; left -= 100) {
    await new Promise((resolve) => setImmediate(resolve));
    if (left > 0) clock.advance(100);
  }
}

it('a relay sends unusual bodies unchanged and in order, and `idle` resolves after close', async () => {
  const bodies = [null, 0, '', false, '\0\ud800€', { a: [] }, 6, 7, 8, 9, 10, 11];
  await add(...bodies);
  const relay = outbox.relay(send);
  await relay.idle();
  await relay.close();
  await relay.idle();
  expect(sent).toEqual(bodies);
});

it('a relay does not resend a message that it cannot delete, and reports each failed delete', async () => {
  const onError = vi.fn();
  await add('a');
  failing = /^DELETE FROM quorate_outbox /;
  await using _ = outbox.relay(send, { onError });
  await advance(3000);
  expect(onError.mock.calls.length).toSatisfy((count: number) => count >= 3 && count <= 7);
  failing = null;
  await advance(1000);
  expect([sent, (await outbox.status()).waiting]).toEqual([['a'], 0]);
});

it('a relay closes even if it cannot delete a message, which the next relay then resends', async () => {
  await add('a');
  failing = /^DELETE FROM quorate_outbox /;
  const first = outbox.relay(send, { onError() {} });
  await advance(0);
  await first.close();
  failing = null;
  await using second = outbox.relay(send);
  await second.idle();
  expect(sent).toEqual(['a', 'a']);
});

it('a relay stops sending a key when it could not renew its lease', async () => {
  const received = new Latch();
  await add('a', 'b');
  await using _ = outbox.relay((message) => (send(message), received.comes), { ttlMs: 1000, onError() {} });
  await advance(0);
  failing = /_owners/;
  await advance(1000);
  received.come();
  await advance(500);
  expect(sent).toEqual(['a']);
});

it('relays retry an unavailable database with jitter', async () => {
  failing = /./;
  const times = new Set<number>();
  const relays = Array.from({ length: 10 }, () => outbox.relay(send, { onError: () => times.add(clock.now()) }));
  await advance(1000);
  expect(times.size).toBeGreaterThan(3);
  await Promise.all(relays.map((relay) => relay.close()));
});

it('a failing message backs off exponentially with jitter, up to ten minutes', async () => {
  await add('a');
  await using relay = outbox.relay(() => Promise.reject(new Error('down')), { onError() {} });
  for (const seconds of [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]) {
    await relay.idle();
    const pauseMs = (await outbox.failing())[0]!.nextAt! - clock.wall();
    expect(pauseMs).toSatisfy((ms: number) => ms >= seconds * 500 && ms <= seconds * 1000);
    clock.advance(pauseMs);
  }
});

it('a message that fails while the clock is a year ahead is retried after the normal backoff', async () => {
  const wrong = skewedClock(clock);
  await add('a', 'b');
  let attempts = 0;
  const failOnce = (message: { readonly body: unknown }): void => {
    if (attempts++ > 0) return send(message);
    wrong.aheadMs = YEAR_MS;
    throw new Error('down');
  };
  await using relay = new Outbox(withClock(outbox.database, wrong)).relay(failOnce, { onError() {} });
  await relay.idle();
  wrong.aheadMs = 0;
  await advance(3000);
  expect(sent).toEqual(['a', 'b']);
});

it('a notification added while the clock is a year ahead is still sent', async () => {
  const wrong = skewedClock(clock);
  const notifications = new Notifications(withClock(outbox.database, wrong));
  await notifications.createTable();
  for (const aheadMs of [0, YEAR_MS]) {
    wrong.aheadMs = aheadMs;
    await outbox.database.transaction((query) => notifications.add(query, { to: 'shop', about: 'a', body: aheadMs }));
  }
  wrong.aheadMs = 0;
  await using relay = notifications.relay(send);
  await relay.idle();
  expect(sent).toHaveLength(2);
});

it('an outbox rejects invalid messages and `pausesMs` values, and misspelled options', async () => {
  const notifications = new Notifications(outbox.database);
  await expect(add(undefined)).rejects.toMatchObject({ option: 'body' });
  await expect(notifications.add(vi.fn(), { to: '', about: 'a', body: 1 })).rejects.toMatchObject({ option: 'to' });
  for (const pausesMs of [[], [-1], [NaN], [1, Infinity]])
    expect(() => outbox.relay(send, { pausesMs })).toThrow('pausesMs');
  expect(() => outbox.relay(send, { pollMss: 1 } as object)).toThrow('did you mean pollMs?');
  await expect(outbox.failing({ limitt: 1 } as object)).rejects.toThrow('did you mean limit?');
});

it("a relay's lease counts from the request, however late the response arrives", async () => {
  const slow = intercept(
    outbox.database,
    (text, run) => {
      if (text === 'COMMIT') clock.advance(600);
      return run();
    },
    clock,
  );
  await leaseTable(outbox.database, 'leases').create();
  const leases = new RangeLeases(leasedTable(slow), 'a', 1000);
  await leases.renew(() => false);
  expect(leases.has(0)).toBe(true);
  clock.advance(400);
  expect(leases.has(0)).toBe(false);
});

it('`drop` returns false and keeps a message that has not failed', async () => {
  const id = await outbox.database.transaction((query) => outbox.add(query, { key: 'all', body: 1 }));
  expect([await outbox.drop(id), (await outbox.status()).waiting]).toEqual([false, 1]);
});

it('a message triggers onAlarm at every failure once alarmAfter is reached', async () => {
  const alarms: number[] = [];
  await add('a');
  await using relay = outbox.relay(() => ({ ok: false }), {
    pausesMs: [10],
    alarmAfter: 2,
    onAlarm: ({ attempts }) => alarms.push(attempts),
  });
  for (const ms of [0, 10, 10]) {
    clock.advance(ms);
    await relay.idle();
  }
  expect(alarms).toEqual([2, 3]);
});

const never = (): Promise<never> => new Promise(() => {});
const addEach = (keys: Iterable<string>) =>
  outbox.database.transaction(async (query) => {
    for (const key of keys) await outbox.add(query, { key, body: key });
  });

it("retries that hang use at most half of the relay's slots", async () => {
  await addEach('abcdefgh');
  let hanging = 0;
  const relay = outbox.relay(
    (message) => (message.key === 'z' ? send(message) : message.attempt === 1 ? { ok: false } : (hanging++, never())),
    { concurrency: 4, pausesMs: [100], onError() {} },
  );
  await advance(1100);
  await addEach('z');
  await advance(0);
  expect([hanging, sent]).toEqual([2, ['z']]);
  void relay.close();
});

it('a slow key with many messages yields its slot to other keys, and keeps its order', async () => {
  await add(1, 2, 3, 4);
  await addEach('z');
  const slowly = (message: { body: unknown }) => new Promise<void>((end) => (send(message), clock.after(600, end)));
  await using _ = outbox.relay(slowly, { concurrency: 1 });
  await advance(3500);
  expect(sent).toEqual([1, 2, 'z', 3, 4]);
});

it('notifications for an unresponsive receiver are postponed without using an attempt', async () => {
  const notifications = new Notifications(outbox.database);
  await notifications.createTable();
  await outbox.database.transaction(async (query) => {
    for (let n = 0; n < 20; n++) await notifications.add(query, { to: `https://a.example/${n}`, about: 'a', body: n });
    await notifications.add(query, { to: 'https://b.example/', about: 'b', body: 'b' });
  });
  const options = { concurrency: 4, timeoutMs: 1000, onError() {} };
  const relay = notifications.relay((notice) => (notice.about === 'a' ? never() : send(notice)), options);
  await advance(2200);
  expect([sent, (await notifications.failing()).length]).toEqual([['b'], 4]);
  void relay.close();
});

it.each([
  { hosts: 1, tookMs: 20_000 },
  { hosts: 3, tookMs: 5000 },
  { hosts: 1, tookMs: 1100 },
])(
  '$hosts slow hosts ($tookMs ms each) leave slots free for others, and still make progress',
  async ({ hosts, tookMs }) => {
    const notifications = new Notifications(outbox.database);
    await notifications.createTable();
    const notify = (to: string) =>
      outbox.database.transaction((query) => notifications.add(query, { to, about: 'a', body: to }));
    for (let n = 0; n < 120; n++) await notify(`https://slow${n % hosts}.example/${n}`);
    const slowly = () => new Promise<void>((end) => clock.after(tookMs, end));
    const relay = notifications.relay((notice) => (notice.to === 'fast' ? send(notice) : slowly()));
    await clock.run(2.5 * tookMs);
    await notify('fast');
    await clock.run(0);
    expect(sent).toEqual(['fast']);
    await clock.run(22 * tookMs);
    expect(await notifications.status()).toMatchObject({ waiting: 0 });
    await relay.close();
  },
);

it('a closing relay keeps its keys until a send that outlasts the lease has ended', async () => {
  await add(1, 2);
  const first = outbox.relay((message) => new Promise((end) => clock.after(25_000, () => end(send(message)))));
  await advance(0);
  void first.close();
  await using _ = outbox.relay(send);
  await advance(31_000);
  expect(sent).toEqual([1, 2]);
});

it('a message stays in the outbox if its response came through a redirect', async () => {
  await add(1);
  const redirected = { ok: true, redirected: true, url: 'https://a.example/secret' };
  await using relay = outbox.relay(() => redirected, { onError() {} });
  await relay.idle();
  expect(await outbox.failing()).toMatchObject([{ body: 1, reason: expect.stringContaining('to https://a.example;') }]);
});

it('a relay reports a statement that hangs, and closes without waiting for it', async () => {
  const onError = vi.fn();
  const relay = new Outbox(intercept(outbox.database, never, clock)).relay(send, { ttlMs: 1000, onError });
  await advance(1100);
  expect(onError.mock.calls).toMatchObject([[{ code: 'timeout' }]]);
  await Promise.all([relay.close(), advance(2200)]);
});

it('onAlarm and `failing` include the message body, but the log does not', async () => {
  const [onAlarm, log, body] = [vi.fn(), vi.fn(), { item: 'kettle' }];
  await add(body);
  for (const options of [{ log }, { alarmAfter: 1, onAlarm }]) {
    await using relay = outbox.relay(() => ({ ok: false }), options);
    await relay.idle();
    clock.advance(1000);
  }
  expect([onAlarm.mock.calls[0], await outbox.failing()]).toMatchObject([[{ body }], [{ body }]]);
  expect(JSON.stringify(log.mock.calls)).toSatisfy((text: string) => /failed/.test(text) && !/kettle/.test(text));
});

it('`failing` returns at most 4 million characters of bodies, and returns invalid JSON as is', async () => {
  const insert = `INSERT INTO quorate_outbox (message_id, message_key, key_range, body, added, attempts, due)
    VALUES ('id', 'key', 0, $1, 0, 1, $2)`;
  const json = (length: number): string => JSON.stringify('a'.repeat(length - 2));
  const texts = [json(1e6), json(1e6), json(1e6), json(1e6 - 4), json(5), '{oh}', '1'];
  for (const [at, text] of texts.entries()) await outbox.database.transaction((query) => query(insert, [text, at + 1]));
  const lengths = (await outbox.failing()).map(({ body }) => (body as string | undefined)?.length);
  expect(lengths).toEqual([999_998, 999_998, 999_998, 999_994, undefined, 4, undefined]);
});

it.each(['has sent all', 'closes'])('all pending `idle` calls resolve when the relay %s', async (event) => {
  const idle = vi.fn();
  failing = /./;
  await using relay = outbox.relay(send, { onError() {} });
  for (let n = 0; n < 3; n++) void relay.idle().then(idle);
  await advance(0);
  expect(idle).not.toHaveBeenCalled();
  failing = null;
  if (event === 'closes') await relay.close();
  await advance(1000);
  expect(idle).toHaveBeenCalledTimes(3);
});

it('a relay skips a queued retry whose message was dropped in the meantime', async () => {
  const received = new Latch();
  await addEach('abc');
  await using _ = outbox.relay((message) => (message.attempt === 1 ? { ok: false } : (send(message), received.comes)), {
    concurrency: 2,
    pausesMs: [100],
    onError() {},
  });
  await advance(1100);
  await outbox.drop((await outbox.failing()).find(({ key }) => key === 'b')!.id);
  await advance(1100);
  received.come();
  await advance(1100);
  expect(sent).toEqual(['a', 'c']);
});

it('the last value of pausesMs is used for all further retries', async () => {
  await add('a');
  await using relay = outbox.relay(() => ({ ok: false }), { pausesMs: [10, 30], onError() {} });
  for (const pauseMs of [10, 30, 30, 30]) {
    await relay.idle();
    expect(await outbox.failing()).toMatchObject([{ nextAt: clock.wall() + pauseMs }]);
    clock.advance(pauseMs);
  }
});

it('a notification that exceeds timeoutMs has its signal aborted', async () => {
  const notifications = new Notifications(outbox.database);
  const signals: AbortSignal[] = [];
  await notifications.createTable();
  await outbox.database.transaction((query) => notifications.add(query, { to: 'shop', about: 'a', body: 1 }));
  await using _ = notifications.relay((_, { signal }) => (signals.push(signal), never()), {
    timeoutMs: 100,
    onError() {},
  });
  await advance(300);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);
  await advance(1000); // the relay closes after the grace period
});

it('a send that ignores its timeout blocks its key until maxStuckMs has passed', async () => {
  await add('a', 'b');
  const options = { timeoutMs: 100, maxStuckMs: 5000, pausesMs: [100], onError() {}, log() {} };
  await using _ = outbox.relay(
    vi.fn<(message: { readonly body: unknown }) => unknown>(send).mockImplementationOnce(never),
    options,
  );
  await advance(4000);
  expect(sent).toEqual([]);
  await advance(5000);
  expect(sent).toEqual(['a', 'b']);
});

it('a `sign` function gets the notice, however it declares its parameters', async () => {
  const notifications = new Notifications(outbox.database);
  await notifications.createTable();
  await outbox.database.transaction((query) => notifications.add(query, { to: 'shop', about: 'a', body: 1 }));
  const sign = (_: string, { to } = { to: 'nobody' }) => to;
  await using relay = notifications.relay(({ headers }) => void sent.push(headers['webhook-signature']), { sign });
  await relay.idle();
  expect(sent).toEqual(['shop']);
});

it('a Retry-After header delays a message by at most an hour', async () => {
  await add('a');
  const refuse = () => new Response(null, { status: 429, headers: { 'retry-after': '7200' } });
  await using relay = outbox.relay(refuse, { pausesMs: [10], onError() {} });
  await relay.idle();
  expect(await outbox.failing()).toMatchObject([{ nextAt: clock.wall() + 3_600_000 }]);
});

it('a notification whose send ignores its timeout is retried without waiting for that send', async () => {
  const notifications = new Notifications(outbox.database);
  await notifications.createTable();
  await outbox.database.transaction((query) => notifications.add(query, { to: 'shop', about: 'a', body: 1 }));
  const options = { timeoutMs: 1000, pausesMs: [100], onError() {}, log() {} };
  const relay = notifications.relay((notice) => (notice.attempt === 1 ? never() : send(notice)), options);
  await advance(5000);
  expect(sent).toEqual([1]);
  await relay.close();
});

it.each([
  ['read', /FROM quorate_outbox /],
  ['renew its leases', /_owners/],
  ['delete a sent message', /^DELETE FROM quorate_outbox /],
])('`status()` has a problem while the relay cannot %s, even with `onError`', async (_, statements) => {
  await using relay = outbox.relay(send, { onError() {} });
  await advance(0);
  expect(relay.status()).toEqual({ state: 'sending', sent: 0, failures: 0, problems: [] });
  await add('a');
  failing = statements;
  await advance(5000);
  expect(relay.status()).toMatchObject({ state: 'sending', problems: [expect.any(String)] });
  failing = null;
  await advance(2000);
  expect(relay.status()).toEqual({ state: 'sending', sent: 1, failures: 0, problems: [] });
});

it('`status()` has the error of the latest send until a send succeeds, even with `onAlarm`', async () => {
  await add('a');
  const failOnce = vi.fn().mockRejectedValueOnce(new Error('no route'));
  await using relay = outbox.relay(failOnce, { onAlarm() {} });
  await relay.idle();
  expect(relay.status()).toMatchObject({ sent: 0, failures: 1, problems: [expect.stringMatching(/: no route$/)] });
  await advance(2000);
  expect(relay.status()).toMatchObject({ sent: 1, failures: 1, problems: [] });
});

it('`status()` shows a database that does not answer', async () => {
  const answer = new Latch();
  const slow = new Outbox(intercept(outbox.database, (_, run) => answer.comes.then(run), clock));
  await using relay = slow.relay(send, { ttlMs: 1000, onError() {} });
  await advance(1100);
  expect(relay.status().problems).toEqual([expect.stringContaining('had no answer')]);
  answer.come();
  await advance(0);
  expect(relay.status().problems).toEqual([]);
});

it('`status()` is `draining` while a closing relay waits for a send, and then `closed`', async () => {
  const received = new Latch();
  await add('a');
  const relay = outbox.relay(() => received.comes);
  await advance(0);
  const closed = relay.close();
  await advance(0);
  expect(relay.status().state).toBe('draining');
  received.come();
  await closed;
  expect(relay.status()).toEqual({ state: 'closed', sent: 1, failures: 0, problems: [] });
});
