import { beforeAll, expect, it } from 'vitest';
import { Inbox } from '../../../../src/entries/transaction.ts';
import type { DatabaseFixture } from '../databases.ts';

export function inboxCases(fixture: DatabaseFixture): void {
  let inbox: Inbox;
  beforeAll(async () => {
    inbox = new Inbox(fixture.database);
    await inbox.createTable();
  });

  it('handles a message once per consumer, and returns the stored result for a duplicate', async () => {
    let handled = 0;
    const receive = (consumer: string): Promise<unknown> =>
      inbox.run({ consumer, id: 'order-7' }, () => ({ handled: ++handled }));
    expect(await receive('stock')).toEqual({ isRepeated: false, result: { handled: 1 } });
    expect(await receive('stock')).toEqual({ isRepeated: true, result: { handled: 1 } });
    expect(await receive('invoices')).toEqual({ isRepeated: false, result: { handled: 2 } });
  });

  it("deduplicates a message inside the caller's own transaction", async () => {
    const receive = (): Promise<boolean> =>
      fixture.database.transaction((query) => inbox.enter(query, { consumer: 'stock', id: 'order-8' }));
    expect([await receive(), await receive()]).toEqual([true, false]);
  });

  it('deletes old message records in batches', async () => {
    for (const id of ['1', '2', '3']) await inbox.run({ consumer: 'old', id }, () => null);
    expect(await inbox.clean(3_600_000)).toBe(0);
    expect(await inbox.clean(0, 2)).toBe(2);
  });

  it('rejects a message without an id, and names the missing field', async () => {
    const nameless = inbox.run({ consumer: 'stock' } as never, () => null);
    await expect(nameless).rejects.toThrow('id is undefined');
  });

  it('returns undefined for a duplicate whose handler returned nothing, not an earlier result', async () => {
    await inbox.run({ consumer: 'mail', id: 'a' }, () => 'sent');
    const receive = (): Promise<unknown> => inbox.run({ consumer: 'mail', id: 'b' }, () => {});
    await receive();
    expect(await receive()).toEqual({ isRepeated: true, result: undefined });
  });
}
