import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { Outbox, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import { resolveTarget, TargetGuard } from '../../../../src/services/transaction/messages/target.ts';
import { addAll, bill, conflict, clearSent, keys, mail, mailed } from './target-cases.ts';

beforeEach(clearSent);

describe('relays in one process', () => {
  let outbox: Outbox;
  beforeEach(async () => {
    outbox = new Outbox(sqliteDatabase(new DatabaseSync(':memory:')));
    await outbox.createTable();
  });

  it.each([{}, { target: 'mail' }])(
    'relays with different send functions share the messages (options: %j)',
    async (options) => {
      const log = vi.fn();
      await using first = outbox.relay(mail, { ...options, log() {} });
      await using second = new Outbox(outbox.database).relay((message) => mail(message), { ...options, log });
      expect(log).not.toHaveBeenCalled();
      await addAll(outbox);
      await Promise.all([first.idle(), second.idle()]);
      expect(mailed.toSorted()).toEqual(keys);
    },
  );

  it('starting a second relay with a different target throws', async () => {
    await using _ = outbox.relay(mail, { target: 'mail' });
    expect(() => outbox.relay(mail, { target: 'bills' })).toThrow('a relay to "mail", but this relay sends to "bills"');
    expect(() => new Outbox(outbox.database).relay(bill, { target: 'bills' })).toThrow(conflict);
    await outbox.relay(bill, { target: 'mail' }).close();
  });

  it.each([
    [{}, { target: 'bills' }],
    [{ target: 'mail' }, {}],
  ])('a relay with the options %j refuses a second relay with %j', async (first, second) => {
    await using _ = outbox.relay(mail, first);
    expect(() => outbox.relay(bill, second)).toThrow(conflict);
  });

  it('targets may differ between tables, or once the other relay is closing or failed to start', async () => {
    const other = new Outbox(outbox.database, { table: 'other' });
    await other.createTable();
    expect(() => outbox.relay(bill, { target: 'bills', pollMs: -1 })).toThrow('pollMs');
    const first = outbox.relay(mail, { target: 'mail' });
    await using _ = other.relay(bill, { target: 'bills' });
    await Promise.all([first.close(), outbox.relay(bill, { target: 'bills', log() {} }).close()]);
  });

  it.each(['', ' a', 'a ', 'größe', 'a'.repeat(81), 7])('rejects the target %j', (target) => {
    expect(() => outbox.relay(mail, { target: target as string })).toThrow('target is');
  });
});

it('a relay of the previous release without a target conflicts only with named relays, which withdraw', () => {
  const guardOf = (target?: string) => new TargetGuard({ name: 'outbox' } as never, resolveTarget(mail, target));
  expect(guardOf().objection(['relay 7'], false)).toBeUndefined();
  expect(guardOf('!').objection(['relay 7'], true)).toEqual(conflict);
});

it('of two running relays with different targets, only the relay with the greater name stops', () => {
  const guard = new TargetGuard({ name: 'outbox' } as never, { name: 'mail', adapter: undefined });
  const objections = (hasJoined: boolean) =>
    ['bills', 'mail', 'texts'].map((name) => guard.objection([`relay 7 to ${name}`], hasJoined) !== undefined);
  expect(objections(true)).toEqual([true, false, false]);
  expect(objections(false)).toEqual([true, false, true]);
});
