import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { markAsMaintenance, isMaintenance } from '../../../../src/engines/client/engine-calls.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { SqlStoreEngine } from '../../../../src/services/coordination/sql/engine.ts';
import { sendBatch } from '../../../../src/services/coordination/sql/send-batch.ts';

function open() {
  const handle = new DatabaseSync(':memory:');
  onTestFinished(() => void handle.close());
  const connections = { database: sqliteDatabase(handle), listen: undefined };
  const engine = new SqlStoreEngine(connections, { prefix: 'shop', clock: new VirtualClock() });
  const contents = async () => (await engine.list('')).entries.map(({ key, text }) => key + text);
  const transactions = vi.spyOn(engine.access, 'transaction');
  return { handle, engine, contents, transactions, reads: vi.spyOn(engine.access, 'read') };
}

const outcomesOf = (calls: Promise<unknown>[]) =>
  Promise.all(calls.map((call) => call.catch((error: { code: string }) => error.code)));

it('writes in one transaction see each other, fail independently and get distinct revisions', async () => {
  const { handle, engine, contents, transactions } = open();
  const guard = { key: 'lock', token: await engine.put('lock', '', {}) };
  const last = 9_000_000_000_000_000n;
  handle.exec(`UPDATE shop_head SET revision = ${last}`);
  const writes: [Promise<unknown>, unknown][] = [
    [engine.put('a', '1', { ifRevision: 0n, guard }), last + 1n],
    [engine.put('a', '2', { ifRevision: 0n }), 'conflict'],
    [engine.delete('lock', {}), true],
    [engine.delete('lock', {}), false],
    [engine.put('a', '3', { guard }), 'not-held'],
    [engine.put('a', '4', { session: '1' }), 'session-lost'],
    [engine.put('b', '5', {}), last + 7n],
    [engine.delete('b', {}), true],
    [engine.put('lock', '6', { ifRevision: 0n }), last + 9n],
  ];
  expect(await outcomesOf(writes.map(([call]) => call))).toEqual(writes.map(([, outcome]) => outcome));
  expect(transactions).toHaveBeenCalledTimes(2);
  expect(await contents()).toEqual(['a1', 'lock6']);
  expect(await engine.put('c', '', {})).toBe(last + 10n);
});

it('sessions that open or close concurrently share a transaction, and get distinct ids', async () => {
  const { handle, engine, contents, transactions } = open();
  await engine.put('a', '', {});
  handle.exec('UPDATE shop_head SET revision = 9000000000000000');
  const sessions = await Promise.all([1, 2, 3].map(() => engine.openSession(3_600_000)));
  const revisions = await Promise.all(sessions.map(({ id }) => engine.put(id.slice(-1), '', { session: id })));
  await Promise.all(sessions.slice(1).map((session) => session.end()));
  expect(revisions[0]).toBe(9_000_000_000_000_004n);
  expect(await contents()).toEqual(['1', 'a']);
  expect(transactions).toHaveBeenCalledTimes(4);
});

it('rejected writes do not advance the revision', async () => {
  const { engine } = open();
  const revision = await engine.put('a', '', {});
  await outcomesOf([engine.put('a', '', { ifRevision: 0n }), engine.delete('b', {})]);
  expect(await engine.list('')).toMatchObject({ revision });
});

it.each([
  [200, 1, 1],
  [201, 1, 2],
  [3, 500_000, 1],
  [3, 550_000, 2],
])('%i writes of %i bytes take %i transactions', async (length, bytes, count) => {
  const { engine, transactions } = open();
  await Promise.all(Array.from({ length }, () => engine.put('a', new Uint8Array(bytes), {})));
  expect(transactions).toHaveBeenCalledTimes(count);
});

it.each([
  [2, ['2'], false],
  [3, [], true],
])(
  'when %i of 3 writers abort during a shared transaction, the transaction stores the keys %j',
  async (count, stored, isAborted) => {
    const { engine, contents, transactions } = open();
    const callers = [0, 1, 2].map(() => new AbortController());
    transactions.mockImplementationOnce((signal, work) => {
      for (const caller of callers.slice(0, count)) caller.abort();
      return engine.access.transaction(signal, work);
    });
    await outcomesOf(callers.map(({ signal }, at) => engine.put(`${at}`, '', {}, signal)));
    expect([await contents(), transactions.mock.calls[0]![0]!.aborted]).toEqual([stored, isAborted]);
  },
);

it('a failed transaction rejects all its writes, but does not affect later writes', async () => {
  const { engine, transactions } = open();
  transactions.mockRejectedValueOnce({ code: 'unavailable' });
  expect(await outcomesOf([...'abc'].map((key) => engine.put(key, '', {})))).toEqual(Array(3).fill('unavailable'));
  expect(await engine.delete('a', {})).toBe(false);
});

it('concurrent reads share one statement, each with its own range and limit', async () => {
  const { engine, reads } = open();
  await Promise.all(['a1', 'a2', 'b'].map((key) => engine.put(key, '', {})));
  const listings = await Promise.all([engine.list('a', undefined, 1), engine.list('c'), engine.list('')]);
  expect(listings.map(({ entries }) => entries.map(({ key }) => key).join())).toEqual(['a1', '', 'a1,a2,b']);
  expect(reads).toHaveBeenCalledTimes(1);
});

it('a hung read does not delay later reads', async () => {
  const { engine, reads } = open();
  const sent = Promise.withResolvers<void>();
  reads.mockImplementationOnce(() => (sent.resolve(), Promise.withResolvers<void>().promise));
  void engine.get('a');
  await sent.promise;
  expect(await engine.get('a')).toBeNull();
});

it.each([true, false])(
  'a batch is marked as maintenance traffic only if it contains a session renewal: %s',
  async (hasRenewal) => {
    const calls = [0, 1, 2].map(() => ({
      signal: new AbortController().signal,
      result: Promise.withResolvers<boolean>(),
    }));
    if (hasRenewal) markAsMaintenance(calls[1]!.signal);
    await sendBatch(calls, async (sent, signal) => sent.map(() => isMaintenance(signal)));
    expect(await calls[0]!.result.promise).toBe(hasRenewal);
  },
);

it('a rejected batch is split, and applies the other calls once and in order', async () => {
  const { signal } = new AbortController();
  const calls = [...'abcde'].map((key) => ({ key, signal, result: Promise.withResolvers<string>() }));
  const results = Promise.all(calls.map(({ result }) => result.promise.catch(() => '-')));
  const applied: string[] = [];
  await sendBatch<string, { key: string }>(calls, async (sent) => {
    const keys = sent.map(({ key }) => key);
    if (keys.includes('b')) throw Object.assign(new Error('check violation'), { code: '23514' });
    applied.push(...keys);
    return keys;
  });
  expect([applied.join(''), (await results).join('')]).toEqual(['acde', 'a-cde']);
});

it('a batch is split if its error has a permanent database error as its cause', async () => {
  const calls = [0, 1].map(() => ({ signal: new AbortController().signal, result: Promise.withResolvers<string>() }));
  const outcomes = outcomesOf(calls.map(({ result }) => result.promise));
  const cause = Object.assign(new Error('check violation'), { code: '23514' });
  await sendBatch(
    calls,
    vi.fn(async () => ['ok']).mockRejectedValueOnce(new QuorateError('unavailable', 'no', { cause })),
  );
  expect(await outcomes).toEqual(['ok', 'ok']);
});

it('a batch sends nothing if all its callers have already aborted', async () => {
  const request = vi.fn(async () => []);
  await sendBatch([{ signal: AbortSignal.abort(), result: Promise.withResolvers<void>() }], request);
  expect(request).not.toHaveBeenCalled();
});

it('a finished batch stops listening to the signals of its callers', async () => {
  const callers = [new AbortController(), new AbortController()];
  const calls = callers.map(({ signal }) => ({ signal, result: Promise.withResolvers<AbortSignal>() }));
  await sendBatch(calls, async (_, signal) => [signal, signal]);
  for (const caller of callers) caller.abort();
  expect((await calls[0]!.result.promise).aborted).toBe(false);
});
