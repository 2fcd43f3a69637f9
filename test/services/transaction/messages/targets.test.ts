import Sqlite from 'libsql';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.js';
import {
  Outbox,
  sqliteDatabase,
  type Message,
  type OutboxRelayOptions,
  type Relay,
  type SendMessage,
} from '../../../../src/entries/transaction.js';
import { onEachDatabase } from '../databases.js';
import { intercept, withClock } from '../intercept.js';

const keys = [...'abcdefghijklmnopqrstuvwxyz'];
const conflict = expect.objectContaining({ code: 'relay-conflict' });
let [mailed, billed] = [[] as string[], [] as string[]];
beforeEach(() => void ([mailed, billed] = [[], []]));
const mail = ({ key }: Message): void => void mailed.push(key);
const bill = ({ key }: Message): void => void billed.push(key);

const addAll = (outbox: Outbox): Promise<void> =>
  outbox.database.transaction(async (query) => {
    for (const key of keys) await outbox.add(query, { key, body: 1 });
  });

describe('relays of one process', () => {
  let outbox: Outbox;
  beforeEach(async () => {
    outbox = new Outbox(sqliteDatabase(new Sqlite(':memory:')));
    await outbox.createTable();
  });

  it.each([{}, { target: 'mail' }])('share the messages with another function and %j, and warn', async (options) => {
    const log = vi.fn();
    await using first = outbox.relay(mail, { log() {} });
    await using second = new Outbox(outbox.database).relay((message) => mail(message), { ...options, log });
    expect(log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('option target'), {
      code: 'relay-split',
    });
    await addAll(outbox);
    await Promise.all([first.idle(), second.idle()]);
    expect(mailed.toSorted()).toEqual(keys);
  });

  it('are told apart by their targets, where they have some', async () => {
    await using _ = outbox.relay(mail, { target: 'mail' });
    expect(() => outbox.relay(mail, { target: 'bills' })).toThrow('a relay to "mail", but this relay sends to "bills"');
    expect(() => new Outbox(outbox.database).relay(bill, { target: 'bills' })).toThrow(conflict);
    await outbox.relay(bill, { target: 'mail' }).close();
  });

  it('may differ on two tables, and after one has begun to close or has failed to start', async () => {
    const other = new Outbox(outbox.database, { table: 'other' });
    await other.createTable();
    expect(() => outbox.relay(bill, { target: 'bills', pollMs: -1 })).toThrow('pollMs');
    const first = outbox.relay(mail, { target: 'mail' });
    await using _ = other.relay(bill, { target: 'bills' });
    await Promise.all([first.close(), outbox.relay(bill, { target: 'bills', log() {} }).close()]);
  });

  it('warn of two closures of one function, and not of the same one', async () => {
    const log = vi.fn();
    const into = (list: string[]) => (message: Message) => list.push(message.key);
    const send = into(mailed);
    await using _ = outbox.relay(send, { log });
    await outbox.relay(send, { log }).close();
    expect(log).not.toHaveBeenCalled();
    await outbox.relay(into(billed), { log }).close();
    expect(log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('closures'), { code: 'relay-split' });
  });

  it.each(['', ' a', 'a ', 'größe', 'a'.repeat(81), 7])('refuse the target %j', (target) => {
    expect(() => outbox.relay(mail, { target: target as string })).toThrow('target is');
  });
});

onEachDatabase('relays of several processes', (here) => {
  let clock: VirtualClock;
  let table: string;
  let outbox: Outbox;
  let tables = 0;
  beforeEach(async () => {
    [clock, table] = [new VirtualClock(0, 1e12), `targets_${++tables}`];
    outbox = new Outbox(withClock(here.database, clock), { table });
    await outbox.createTable();
  });
  const start = (send: SendMessage, options: OutboxRelayOptions, database = withClock(here.database, clock)) => {
    const relay = new Outbox(database, { table }).relay(send, { ttlMs: 3000, ...options });
    onTestFinished(() => relay.close());
    return relay;
  };
  const renew = async (...relays: readonly Relay[]): Promise<void> => {
    for (const relay of relays) await (clock.advance(1000), relay.idle());
  };

  it('one with another target takes nothing and says so, until the first has ended', async () => {
    const [onError, undisturbed] = [vi.fn(), vi.fn()];
    const first = start(mail, { target: 'm'.repeat(80), onError: undisturbed });
    await first.idle();
    const second = start(bill, { target: 'bills', onError });
    await expect.poll(() => onError).toHaveBeenCalledWith(conflict);
    await renew(first, first);
    await addAll(outbox);
    await first.idle();
    expect([mailed, billed, undisturbed.mock.calls]).toEqual([keys, [], []]);
    await first.close();
    await addAll(outbox);
    await expect.poll(() => (second.wake(), billed)).toEqual(keys);
  });

  it('of two that join at the same moment, one leaves', async () => {
    const onError = vi.fn();
    const first = start(mail, { target: 'mail', onError });
    await first.idle();
    let reads = 0;
    const early = intercept(
      here.database,
      async (text, run) => (/^SELECT name/.test(text) && reads++ === 0 ? [] : run()),
      clock,
    );
    const second = start(bill, { target: 'bills' }, early);
    await second.idle();
    clock.advance(1000);
    await expect.poll(() => (first.wake(), onError)).toHaveBeenCalledWith(conflict);
    await renew(second);
    await addAll(outbox);
    await second.idle();
    expect([mailed, billed]).toEqual([[], keys]);
  });

  it('one with another target takes over from one that died', async () => {
    const row = "'relay 1 to mail', 'relay 1 to mail', 0";
    await here.database.transaction((query) => query(`INSERT INTO ${table}_owners VALUES (${row})`));
    await addAll(outbox);
    const onError = vi.fn();
    const relay = start(bill, { target: 'bills', onError, log() {} });
    await expect.poll(() => onError).toHaveBeenCalledWith(conflict);
    clock.advance(3000);
    await expect.poll(() => (relay.wake(), billed)).toEqual(keys);
  });

  it.each([
    ['replicas', mail, {}, {}, 0],
    ['a deploy with an edited function', bill, {}, {}, 2],
    ['a deploy that adds a target', mail, {}, { target: 'mail' }, 2],
    ['a deploy with a target and an edited function', bill, { target: 'mail' }, { target: 'mail' }, 0],
  ])('%s: they share the messages', async (_, send, before, after, warnings) => {
    const log = vi.fn();
    const first = start(mail, { ...before, log });
    await first.idle();
    const second = start(send, { ...after, log });
    await second.idle();
    await renew(first, second);
    await addAll(outbox);
    await Promise.all([first.idle(), second.idle()]);
    expect([...mailed, ...billed].sort()).toEqual(keys);
    expect(log.mock.calls).toEqual(Array(warnings).fill(['warn', expect.any(String), { code: 'relay-split' }]));
  });
});
