import { beforeAll, expect, it } from 'vitest';
import { Inbox } from '../../../../src/entries/transaction.js';
import type { DatabasesHere } from '../databases.js';

export function inboxCases(here: DatabasesHere): void {
  let inbox: Inbox;
  beforeAll(async () => {
    inbox = new Inbox(here.database);
    await inbox.createTable();
  });

  it('handles a message once for each consumer, and repeats the answer', async () => {
    let handled = 0;
    const receive = (consumer: string): Promise<unknown> =>
      inbox.run({ consumer, id: 'order-7' }, () => ({ handled: ++handled }));
    expect(await receive('stock')).toEqual({ isRepeated: false, result: { handled: 1 } });
    expect(await receive('stock')).toEqual({ isRepeated: true, result: { handled: 1 } });
    expect(await receive('invoices')).toEqual({ isRepeated: false, result: { handled: 2 } });
  });

  it('handles a message in a transaction of your own', async () => {
    const receive = (): Promise<boolean> =>
      here.database.transaction((query) => inbox.enter(query, { consumer: 'stock', id: 'order-8' }));
    expect([await receive(), await receive()]).toEqual([true, false]);
  });

  it('forgets old messages, a limited number at once', async () => {
    for (const id of ['1', '2', '3']) await inbox.run({ consumer: 'old', id }, () => null);
    expect(await inbox.clean(3_600_000)).toBe(0);
    expect(await inbox.clean(0, 2)).toBe(2);
  });

  it('says which name is missing', async () => {
    const nameless = inbox.run({ consumer: 'stock' } as never, () => null);
    await expect(nameless).rejects.toThrow('id is undefined');
  });

  it('repeats no answer for a message that had none, whatever the one before had', async () => {
    await inbox.run({ consumer: 'mail', id: 'a' }, () => 'sent');
    const receive = (): Promise<unknown> => inbox.run({ consumer: 'mail', id: 'b' }, () => {});
    await receive();
    expect(await receive()).toEqual({ isRepeated: true, result: undefined });
  });
}
