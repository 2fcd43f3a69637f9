import { beforeEach, expect, it } from 'vitest';
import { Inbox, Outbox, type Message } from '../../../../src/entries/transaction.ts';
import { Traces } from '../../../tools/metrics/real-opentelemetry.ts';
import type { DatabaseFixture } from '../databases.ts';

export function traceCases(fixture: DatabaseFixture): void {
  let table: string;
  let tables = 0;
  beforeEach(() => void (table = `traced_${++tables}`));
  const open = async (traces: boolean): Promise<Outbox> => {
    const outbox = new Outbox(fixture.database, { table, traces });
    await outbox.createTable();
    return outbox;
  };
  const add = (outbox: Outbox): Promise<string> =>
    fixture.database.transaction((query) => outbox.add(query, { key: 'a', body: 1 }));
  const relayed = async (outbox: Outbox): Promise<Message[]> => {
    const sent: Message[] = [];
    await using relay = outbox.relay((message) => void sent.push(message));
    await relay.idle();
    return sent;
  };

  it('propagates the trace from the transaction through the relay to the inbox', async () => {
    const outbox = await open(true);
    const inbox = new Inbox(fixture.database);
    await inbox.createTable();
    const traces = new Traces();
    await traces.within('checkout', () => add(outbox));
    const [{ id, traceparent }] = (await relayed(outbox)) as [Message];
    await inbox.run({ consumer: 'stock', id, traceparent }, () => traces.within('work', async () => 1));
    expect(traces.paths('work')).toEqual([`checkout > create ${table} > send ${table} > process stock > work`]);
  });

  it('forwards traceparent even if the relay has no tracer', async () => {
    const outbox = await open(true);
    const traces = new Traces();
    await add(outbox);
    traces.end();
    const { traceId, spanId } = traces.spans[0]!.spanContext();
    expect(await relayed(outbox)).toMatchObject([{ traceparent: `00-${traceId}-${spanId}-01` }]);
  });

  it('starts a new root trace for each send when `traces` is off', async () => {
    const outbox = await open(false);
    const traces = new Traces();
    await traces.within('checkout', () => add(outbox));
    await traces.within('start', () => relayed(outbox));
    expect(traces.paths(`send ${table}`)).toEqual([`send ${table}`]);
  });

  it("processes with and without `traces` can share a table and send each other's messages", async () => {
    const before = await open(false);
    await add(before);
    const [after] = await Promise.all([open(true), open(true)]);
    expect(await relayed(after)).toEqual([{ id: expect.any(String), key: 'a', body: 1, attempt: 1 }]);
    const traces = new Traces();
    await add(after);
    traces.end();
    expect(await relayed(before)).toEqual([{ id: expect.any(String), key: 'a', body: 1, attempt: 1 }]);
  });

  it('explains how to add the missing column when `traces` is set on an old table', async () => {
    await open(false);
    await expect(add(new Outbox(fixture.database, { table, traces: true }))).rejects.toThrow(
      /the option traces needs a column.*call createTable\(\) once/,
    );
  });
}
