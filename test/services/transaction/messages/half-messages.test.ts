import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BranchFence, HalfMessages, Outbox, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { HalfTable } from '../../../../src/services/transaction/messages/half-table.ts';
import { connectionReset, intercept } from '../intercept.ts';
import { driverError, scriptedDatabase } from '../scripted-database.ts';

/** A message that is due for its check, and whose transaction is still open in PostgreSQL. */
async function waitingMessage() {
  const handle = new DatabaseSync(':memory:');
  onTestFinished(() => void handle.close());
  const outbox = new Outbox(sqliteDatabase(handle, { clock: new VirtualClock(0, 1e12) }));
  const fence = new BranchFence(scriptedDatabase('postgres', { INSERT: driverError('55P03') }).database);
  const onError = vi.fn();
  const half = new HalfMessages({ producer: 'p', outbox, fence, onError });
  await outbox.createTable();
  await half.createTable();
  await new HalfTable(outbox.database, 'quorate_half_p', 'due').retain({ id: 'a', key: 'k', text: '1', due: 1 });
  return { half, outbox, onError };
}

it.each([
  ['submit', 1],
  ['discard', 0],
] as const)('%s resolves a half message permanently', async (end, sent) => {
  const { half, outbox } = await waitingMessage();
  expect([await half[end]('a'), await half.submit('a'), await half.discard('a')]).toEqual([true, false, false]);
  expect((await outbox.status()).waiting).toBe(sent);
});

it.each(['producer', 'check'])(
  'a check keeps the message of an open transaction, and calls onError of the %s',
  async (owner) => {
    const { half, onError } = await waitingMessage();
    const listener = owner === 'check' ? vi.fn() : onError;
    await using check = half.check(owner === 'check' ? { onError: listener } : {});
    await check.idle();
    expect(listener.mock.calls).toMatchObject([[{ code: 'branch-busy' }, { id: 'a' }]]);
    expect(await half.status()).toMatchObject({ waiting: 1, failing: 1 });
  },
);

it.each([{ producer: 'a.b' }, { producer: 'p'.repeat(21) }])(
  'the HalfMessages constructor rejects %j',
  (wrong: object) => {
    const { database } = scriptedDatabase('postgres');
    const options = { producer: 'p', outbox: new Outbox(database), fence: new BranchFence(database), ...wrong };
    expect(() => new HalfMessages(options)).toThrow(expect.objectContaining({ option: Object.keys(wrong)[0] }));
  },
);

it('`send` releases its message if the response to the COMMIT of its transaction is lost', async () => {
  const { outbox } = await waitingMessage();
  let losesResponse = false;
  const database = intercept(outbox.database, async (text, run) => {
    const result = await run();
    if (!losesResponse || text !== 'COMMIT') return result;
    losesResponse = false;
    throw connectionReset();
  });
  const fence = new BranchFence(database);
  await fence.createTable();
  const work = vi.fn(() => void (losesResponse = true));
  await new HalfMessages({ producer: 'p', outbox, fence }).send({ key: 'other', body: 1 }, work);
  expect([losesResponse, work.mock.calls.length]).toEqual([false, 1]);
  expect(await outbox.status()).toMatchObject({ waiting: 1 });
});
