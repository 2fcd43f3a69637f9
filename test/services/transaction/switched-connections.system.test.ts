// A tenant's schema may have its own copy of quorate's tables, for example from a migration that runs in every schema.
import { beforeAll, expect, it } from 'vitest';
import { Inbox, Outbox, type Query } from '../../../src/entries/transaction.ts';
import { onEachServer } from './databases.ts';

onEachServer('a connection that is switched to a schema with a copy of the tables', (fixture) => {
  const asTenant = <Result>(work: (query: Query) => Promise<Result>): Promise<Result> =>
    fixture.database.connection(async (query, discard) => {
      discard();
      await query(fixture.dialect === 'mysql' ? 'USE tenant' : 'SET search_path = tenant');
      return work(query);
    });

  beforeAll(async () => {
    const schema = [...new Outbox(fixture.database).schema, ...new Inbox(fixture.database).schema];
    await fixture.database.connection(async (query) => {
      for (const text of [...schema, 'CREATE SCHEMA tenant']) await query(text);
    });
    await asTenant(async (query) => {
      for (const text of schema) await query(text);
    });
  });

  it('adds a message to the table that the relay reads', async () => {
    const outbox = new Outbox(fixture.database);
    await outbox.createTable();
    await asTenant((query) => outbox.add(query, { key: 'k', body: 'paid' }));
    const sent: unknown[] = [];
    await using relay = new Outbox(fixture.database).relay(({ body }) => void sent.push(body));
    await relay.idle();
    expect(sent).toEqual(['paid']);
  });

  it('skips a message that was handled on another connection, even without `createTable`', async () => {
    const [inbox, message] = [new Inbox(fixture.database), { consumer: 'stock', id: 'm1' }];
    await inbox.run(message, () => {});
    expect(await asTenant((query) => inbox.enter(query, message))).toBe(false);
  });

  it('is refused if it would choose the copy', async () => {
    const adding = asTenant((query) => new Outbox(fixture.database).add(query, { key: 'k', body: 1 }));
    await expect(adding).rejects.toThrow('name their schema');
  });
});
