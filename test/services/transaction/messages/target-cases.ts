import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  Outbox,
  type Message,
  type OutboxRelayOptions,
  type Relay,
  type SendMessage,
} from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';
import { intercept, withClock } from '../intercept.ts';

export const keys = [...'abcdefghijklmnopqrstuvwxyz'];
export const conflict = expect.objectContaining({ code: 'relay-conflict' });
export const mailed: string[] = [];
const billed: string[] = [];
export const clearSent = (): void => void (mailed.length = billed.length = 0);
export const mail = ({ key }: Message): void => void mailed.push(key);
export const bill = ({ key }: Message): void => void billed.push(key);

export const addAll = (outbox: Outbox): Promise<void> =>
  outbox.database.transaction(async (query) => {
    for (const key of keys) await outbox.add(query, { key, body: 1 });
  });

export function targetCases(fixture: DatabaseFixture): void {
  beforeEach(clearSent);
  let clock: VirtualClock;
  let table: string;
  let outbox: Outbox;
  let tables = 0;
  beforeEach(async () => {
    [clock, table] = [new VirtualClock(0, 1e12), `targets_${++tables}`];
    outbox = new Outbox(withClock(fixture.database, clock), { table });
    await outbox.createTable();
  });
  const start = (send: SendMessage, options: OutboxRelayOptions, database = withClock(fixture.database, clock)) => {
    const relay = new Outbox(database, { table }).relay(send, { ttlMs: 3000, ...options });
    onTestFinished(() => relay.close());
    return relay;
  };
  const renew = async (...relays: readonly Relay[]): Promise<void> => {
    for (const relay of relays) await (clock.advance(1000), relay.idle());
  };

  it.each([
    ['a different target', { target: 'm'.repeat(80) }, { target: 'bills' }],
    ['a target, beside one without,', {}, { target: 'bills' }],
    ['no target, beside one with a target,', { target: 'mail' }, {}],
  ])('a relay with %s reports a conflict and sends nothing until the first closes', async (_, before, after) => {
    const [onError, undisturbed] = [vi.fn(), vi.fn()];
    const first = start(mail, { ...before, onError: undisturbed });
    await first.idle();
    const second = start(bill, { ...after, onError });
    await expect.poll(() => onError).toHaveBeenCalledWith(conflict);
    await renew(first, first);
    await addAll(outbox);
    await first.idle();
    expect([mailed, billed, undisturbed.mock.calls]).toEqual([keys, [], []]);
    await first.close();
    await addAll(outbox);
    await expect.poll(() => (second.wake(), billed)).toEqual(keys);
  });

  it('when two relays with different targets join concurrently, one of them withdraws', async () => {
    const onError = vi.fn();
    const first = start(mail, { target: 'mail', onError });
    await first.idle();
    let reads = 0;
    const early = intercept(
      fixture.database,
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

  it('a relay with a different target takes over from a dead relay', async () => {
    const row = "'relay 1 to mail', 'relay 1 to mail', 0";
    await fixture.database.transaction((query) => query(`INSERT INTO ${table}_owners VALUES (${row})`));
    await addAll(outbox);
    const onError = vi.fn();
    const relay = start(bill, { target: 'bills', onError, log() {} });
    await expect.poll(() => onError).toHaveBeenCalledWith(conflict);
    clock.advance(3000);
    await expect.poll(() => (relay.wake(), billed)).toEqual(keys);
  });

  it.each([
    ['replicas', mail, {}, {}],
    ['a deploy with an edited function', bill, {}, {}],
    ['a deploy with a target and an edited function', bill, { target: 'mail' }, { target: 'mail' }],
  ])('two relays share the messages in the case of %s', async (_, send, before, after) => {
    const log = vi.fn();
    const first = start(mail, { ...before, log });
    await first.idle();
    const second = start(send, { ...after, log });
    await second.idle();
    await renew(first, second);
    await addAll(outbox);
    await Promise.all([first.idle(), second.idle()]);
    expect([...mailed, ...billed].sort()).toEqual(keys);
    expect(log).not.toHaveBeenCalled();
  });
}
