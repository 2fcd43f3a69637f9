import { createHmac } from 'node:crypto';
import { beforeEach, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  Notifications,
  publishedPauses,
  type Database,
  type FailingMessage,
  type Notice,
} from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';
import { intercept, withClock } from '../intercept.ts';
import { Latch } from '../latch.ts';

const DAY = 86_400_000;

export function notificationCases(fixture: DatabaseFixture): void {
  let clock: VirtualClock;
  let database: Database;
  let notifications: Notifications;
  let number = 0;
  beforeEach(async () => {
    clock = new VirtualClock(0, 1_700_000_000_000);
    database = withClock(fixture.database, clock);
    notifications = new Notifications(database, { table: `notices_${++number}` });
    await notifications.createTable();
  });
  const add = (id: string, about = 'order-7'): Promise<string> =>
    database.transaction((query) => notifications.add(query, { id, about, to: 'https://shop.example', body: { id } }));

  it('retries a notification with the same id for days, until it is received', async () => {
    await add('paid');
    const attempts: [days: number, id: string][] = [];
    await using relay = notifications.relay(({ id }) => {
      attempts.push([Math.floor(clock.now() / DAY), id]);
      return { ok: clock.now() > 2 * DAY, status: 502 }; // the receiver is down for two days
    });
    for (let hours = 0; hours <= 72; hours++) {
      await relay.idle();
      clock.advance(DAY / 24);
    }
    const days = attempts.map(([day]) => day);
    expect([days[0], days.at(-1), new Set(attempts.map(([, id]) => id)).size]).toEqual([0, 2, 1]);
    expect(attempts.length).toBeLessThan(16);
    expect(await notifications.about('order-7')).toMatchObject([{ id: 'paid', state: 'received', reason: null }]);
  });

  it('calls onAlarm when the last attempt fails, and starts over on `retry`', async () => {
    await add('paid');
    let isUp = false;
    const alarms: FailingMessage[] = [];
    const options = { pausesMs: [10, 20], onAlarm: (notice: FailingMessage) => alarms.push(notice) };
    await using relay = notifications.relay(() => ({ ok: isUp, status: 404 }), options);
    for (const ms of [0, 10, 20, DAY]) {
      clock.advance(ms);
      await relay.idle();
    }
    expect(alarms).toEqual([
      {
        id: 'paid',
        key: 'order-7',
        attempts: 3,
        reason: 'the receiver answered with status 404',
        nextAt: null,
        body: { id: 'paid' },
      },
    ]);
    expect(await notifications.failing()).toEqual(alarms);
    expect(await notifications.about('order-7')).toMatchObject([{ state: 'failed' }]);
    isUp = true;
    expect([await notifications.retry('paid'), await notifications.retry('unknown')]).toEqual([true, false]);
    await relay.idle();
    expect(await notifications.about('order-7')).toMatchObject([{ state: 'received' }]);
  });

  it('a failing notification does not block later ones, and `sequence` shows their original order', async () => {
    await add('created');
    await add('paid');
    const received: Notice[] = [];
    await using relay = notifications.relay(
      (notice) => {
        if (notice.id === 'created' && notice.attempt === 1) throw new Error('no answer');
        received.push(notice);
      },
      { pausesMs: [1000] },
    );
    await relay.idle();
    clock.advance(1000);
    await relay.idle();
    expect(received.map(({ id }) => id)).toEqual(['paid', 'created']);
    expect(received[0]!.sequence).toBeGreaterThan(received[1]!.sequence);
  });

  it('ignores a duplicate notification, and adds none if the transaction rolls back', async () => {
    await add('paid');
    await add('paid');
    const failing = database.transaction(async (query) => {
      await notifications.add(query, { about: 'order-7', to: 'x', body: 1 });
      throw new Error('no');
    });
    await expect(failing).rejects.toThrow('no');
    expect(await notifications.about('order-7')).toHaveLength(1);
  });

  it('refuses a duplicate id only if its receiver differs', async () => {
    for (const id of ['paid', 'paid']) await add(id);
    const toBank = database.transaction((query) =>
      notifications.add(query, { id: 'paid', about: 'a', to: 'bank', body: 1 }),
    );
    await expect(toBank).rejects.toMatchObject({ code: 'id-reused', outcome: 'failed' });
  });

  it.runIf(fixture.dialect !== 'sqlite')(
    'accepts a duplicate that was committed after its transaction began',
    async () => {
      await database.transaction(async (query) => {
        await query(`SELECT id FROM notices_${number}`);
        await add('paid');
        await notifications.add(query, { id: 'paid', about: 'order-7', to: 'https://shop.example', body: 1 });
      });
      expect(await notifications.about('order-7')).toHaveLength(1);
    },
  );

  it("sends a notification ahead of another host's backlog, and each only once", async () => {
    const [busy, quiet] = ['https://bü😀"y.example', 'https://bü😀"y.example.org'];
    await database.transaction(async (query) => {
      for (let n = 0; n < 105; n++) await notifications.add(query, { about: 'a', to: `${busy}/${n}`, body: n });
      clock.advance(1);
      await notifications.add(query, { about: 'a', to: quiet, body: 1 });
    });
    const [sent, readAhead] = [[] as string[], new Latch()];
    const watched = intercept(
      database,
      (text, run) => run().finally(() => text.includes('SUBSTR') && readAhead.come()),
      clock,
    );
    await using relay = new Notifications(watched, { table: `notices_${number}` }).relay(
      ({ to }) => (sent.push(to), readAhead.comes),
    );
    await relay.idle();
    expect([sent.length, sent.slice(0, 40).includes(quiet)]).toEqual([106, true]);
  });

  it('signs notifications according to Standard Webhooks', async () => {
    await add('paid');
    const notices: Notice[] = [];
    const sign = (content: string): string => `v1,${createHmac('sha256', 'key').update(content).digest('base64')}`;
    await using relay = notifications.relay((notice) => void notices.push(notice), { sign });
    await relay.idle();
    const expected = sign('paid.1700000000.{"id":"paid"}');
    expect(notices[0]).toMatchObject({
      text: '{"id":"paid"}',
      headers: { 'webhook-id': 'paid', 'webhook-timestamp': '1700000000', 'webhook-signature': expected },
    });
  });

  it('sends the sequence as a header, and passes the receiver to `sign`', async () => {
    for (const id of 'abc') await add(id);
    const sent: Record<string, unknown> = {};
    await using relay = notifications.relay(({ id, headers }) => (sent[id] = headers), { sign: (_, { to }) => to });
    await relay.idle();
    expect(sent['c']).toMatchObject({ 'webhook-sequence': '3', 'webhook-signature': 'https://shop.example' });
  });

  it('paginates the notifications of a subject', async () => {
    for (const id of 'abcde') await add(id);
    const after = (await notifications.about('order-7', { limit: 2 })).at(-1)!.sequence;
    expect(await notifications.about('order-7', { limit: 2, after })).toMatchObject([{ id: 'c' }, { id: 'd' }]);
  });

  it('`status` excludes received, dropped and abandoned notifications', async () => {
    for (const id of 'abcd') await add(id);
    await using relay = notifications.relay(({ id }) => ({ ok: id === 'a' }), { pausesMs: [10], onAlarm() {} });
    await relay.idle();
    expect([await notifications.drop('a'), await notifications.drop('b')]).toEqual([false, true]);
    expect(await notifications.status()).toMatchObject({ waiting: 2, failing: 2 });
    clock.advance(10);
    await relay.idle();
    expect(await notifications.status()).toEqual({ waiting: 0, failing: 0, oldestMs: 0 });
  });

  it('deletes old received notifications in batches', async () => {
    for (const id of ['a', 'b', 'c']) await add(id);
    const relay = notifications.relay(() => {});
    await relay.idle();
    await relay.close();
    await add('d', 'order-8');
    expect(await notifications.clean(3_600_000)).toBe(0);
    expect([await notifications.clean(0, 2), await notifications.clean(0, 2)]).toEqual([2, 1]);
  });

  it('publishedPauses matches the retry schedules of WeChat Pay and Svix', () => {
    const hours = (pauses: readonly number[]): number => pauses.reduce((sum, ms) => sum + ms, 0) / 3_600_000;
    expect([publishedPauses.weChatPay.length, hours(publishedPauses.weChatPay)]).toEqual([15, 24 + 4 / 60]);
    expect(hours(publishedPauses.svix)).toBeCloseTo(27.58, 1);
  });

  it("`retry` resets a notification's attempt count", async () => {
    await add('paid');
    await using relay = notifications.relay(() => ({ ok: false }), { pausesMs: [1000], onAlarm() {} });
    await relay.idle();
    await notifications.retry('paid');
    await relay.idle();
    expect(await notifications.about('order-7')).toMatchObject([{ state: 'waiting', attempts: 1 }]);
  });

  it('deletes old abandoned notifications, but not waiting notifications', async () => {
    await add('paid');
    await using relay = notifications.relay(() => ({ ok: false }), { pausesMs: [10], onAlarm() {} });
    await relay.idle();
    expect(await notifications.clean(0)).toBe(0);
    clock.advance(10);
    await relay.idle();
    expect(await notifications.clean(0)).toBe(1);
  });

  it('sends each attempt after its backoff, to the same URL, with a new timestamp and signature', async () => {
    await add('paid');
    const sent: string[] = [];
    const refuse = ({ to, attempt, headers }: Notice) => (
      sent.push(`${attempt} ${to} ${headers['webhook-signature']}`),
      { ok: false }
    );
    await using relay = notifications.relay(refuse, {
      pausesMs: [3000, 7000],
      sign: (content) => content,
      onAlarm() {},
    });
    for (const ms of [0, 2999, 1, 6999, 1]) {
      clock.advance(ms);
      await relay.idle();
    }
    expect(sent).toEqual(
      [0, 3, 10].map((seconds, at) => `${at + 1} https://shop.example paid.${1_700_000_000 + seconds}.{"id":"paid"}`),
    );
  });
}
