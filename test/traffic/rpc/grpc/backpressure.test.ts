import { beforeEach, describe, expect, it } from 'vitest';
import { ClosedError } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { MessageMemory } from '../../../../src/traffic/rpc/memory.ts';
import { LARGE, MemoryCalls } from './memory-calls.ts';

let clock: VirtualClock;
let server: MemoryCalls;
beforeEach(() => {
  clock = new VirtualClock();
  server = new MemoryCalls(clock);
});

async function advance(ms = 0): Promise<void> {
  await clock.run(ms);
  await new Promise((resolve) => setImmediate(resolve));
}

type Call = ReturnType<MemoryCalls['open']>;

async function openMany(length: number, open: (index: number) => Call): Promise<Call[]> {
  const calls = Array.from({ length }, (_, index) => open(index));
  await advance();
  return calls;
}

const statuses = (calls: Call[]): string => calls.map(({ status }) => status ?? '-').join('');
const begun = (calls: Call[]): string => calls.map(({ writtenBytes }) => Math.sign(writtenBytes)).join('');
/** Opens `count` partly sent requests. Five of them fill the memory budget. */
const openUnfinished = (count: number) => openMany(count, () => server.open('get').sendPart(160_005));
const openUnread = (count: number, connection?: string) =>
  openMany(count, () => server.open('watch', connection).sendAll(LARGE));

describe('gRPC requests under a memory budget', () => {
  it('are all handled in a burst, even while their responses remain unread', async () => {
    await openMany(11, () => server.open('get', 'a').sendAll(1, LARGE));
    expect(server.handled).toBe(11);
  });

  it('wait for free memory if they exceed 64 KiB', async () => {
    const [first] = await openUnfinished(5);
    const calls = await openMany(2, (more) =>
      server
        .open('get')
        .sendAll(1, 65_537 + more)
        .readAll(),
    );
    expect(statuses(calls)).toBe('0-');
    first!.destroy();
    await advance();
    expect([statuses(calls), server.codes]).toEqual(['00', ['ok', 'cancelled', 'ok']]);
  });

  it('reserve memory for each stream item, and hold none between items', async () => {
    const calls = await openMany(5, () => server.open('chat').send(1, LARGE).readAll());
    await openUnfinished(5);
    calls[0]!.send(1, LARGE);
    await advance();
    expect(calls.map(({ writtenBytes }) => writtenBytes)).toEqual([7, 7, 7, 7, 7]);
  });

  it('are aborted when stalled, but only as many as are needed to free memory for waiting requests', async () => {
    const calls = await openUnfinished(7);
    await advance(5000);
    calls[0]!.sendPart(16_384);
    expect(statuses(calls)).toBe('-------');
    await advance(1000);
    await advance(60_000);
    expect(statuses(calls)).toBe('-88----');
  });

  it('count the bytes that have arrived, not their announced length', async () => {
    await openMany(8, () => server.open('get').sendPart(70_000));
    expect(statuses(await openMany(1, () => server.open('get').sendAll(1, LARGE).readAll()))).toBe('0');
  });

  it('do not deadlock when partly received messages fill the budget', async () => {
    const calls = await openUnfinished(9);
    for (const call of calls) call.readAll().sendPart(1000).sendPart(LARGE).push(null);
    await advance();
    expect(statuses(calls)).toBe('000000000');
  });

  it('are refused when 2,048 are already waiting', async () => {
    await openUnfinished(5);
    const calls = await openMany(2048 + 1, () => server.open('get').sendPart(66_000));
    expect(statuses(calls.slice(-2))).toBe('-8');
  });
});

describe('stream items', () => {
  it('wait for free memory, and all arrive', async () => {
    const calls = await openUnread(7);
    expect(begun(calls)).toBe('1111000');
    for (const call of calls) call.readAll();
    await advance();
    for (const call of calls) expect([call.status, call.writtenBytes]).toEqual(['0', 3 * (LARGE + 5)]);
  });

  it('bypass an exhausted memory budget if they are at most 64 KiB', async () => {
    await openUnread(4);
    expect(begun(await openMany(2, (more) => server.open('watch').sendAll(65_536 + more)))).toBe('10');
  });

  it('cannot use the whole memory budget from a single connection', async () => {
    expect([begun(await openUnread(5, 'a')), begun(await openUnread(2, 'b'))]).toEqual(['11100', '10']);
  });

  it('are granted memory in FIFO order, skipping cancelled calls', async () => {
    const calls = await openUnread(9);
    for (const index of [4, 0, 1]) calls[index]!.destroy();
    await advance();
    expect(begun(calls.slice(4))).toBe('01100');
  });

  it('fail the call with `overloaded` if the client stops reading, but not if it reads slowly', async () => {
    const calls = await openUnread(5);
    await advance(31_000);
    calls[0]!.readPiece();
    await advance();
    await advance(31_000);
    expect(calls.map(({ destroyed }) => destroyed)).toEqual([false, true, false, false, false]);
    expect([server.codes, server.errors]).toMatchObject([['overloaded'], [{ code: 'overloaded' }]]);
  });

  it('wait indefinitely for a paused reader as long as no other connection needs the memory', async () => {
    const calls = await openUnread(7, 'a');
    expect(begun(await openMany(1, () => server.open('get', 'a').sendAll(9)))).toBe('1');
    await advance(600_000);
    for (const call of calls) call.readAll();
    await advance();
    expect(statuses(calls)).toBe('0000000');
  });

  it('are sent in full before the status when the server closes', async () => {
    const [call] = await openUnread(1);
    server.calls.close(new ClosedError('the server'));
    call!.readAll();
    await advance();
    expect([call!.writtenBytes, call!.status, server.codes]).toEqual([LARGE + 5, '14', ['closed']]);
  });

  it('do not delay headers that the handler sends', async () => {
    expect((await openMany(1, () => server.open('chat')))[0]!.headersSent).toBe(true);
  });
});

it('many connections with small reservations leave memory for a new connection', () => {
  const { sending } = new MessageMemory(clock, 1000);
  const callOn = (connection: object) => ({ connection, stalled() {} });
  const stalled = Array.from({ length: 40 }, () => ({}));
  for (let round = 0; round < 9; round++) for (const one of stalled) void sending.reserve(callOn(one), 7);
  expect([stalled[0]!, {}].map((one) => sending.hasCapacity(callOn(one)))).toEqual([false, true]);
});

describe('unary responses', () => {
  const ask = (count: number, bytes = LARGE, connection?: string) =>
    openMany(count, () => server.open('get', connection).sendAll(bytes));

  it('all arrive, however many one connection requests', async () => {
    const calls = await ask(30, LARGE, 'a');
    expect([server.handled, begun(await ask(1, 9))]).toEqual([4, '1']);
    for (const call of calls) call.readAll();
    await advance();
    expect([statuses(calls), server.codes.length]).toEqual(['0'.repeat(30), 31]);
  });

  it('apply backpressure only to the connection that does not read them', async () => {
    await ask(4, LARGE, 'a');
    expect([begun(await ask(1, 9, 'a')), begun(await openUnread(1, 'b'))]).toEqual(['0', '1']);
  });

  it('are buffered up to four times the memory budget, and dropped if clients stop reading', async () => {
    const calls = await openMany(17, (more) => server.open('get').sendAll(LARGE + more));
    expect([begun(calls.slice(-2)), begun(await ask(1, 65_536))]).toEqual(['10', '1']);
    await advance(16_000);
    expect(begun(calls.slice(-1))).toBe('1');
    expect(server.codes.filter((code) => code === 'overloaded')).toHaveLength(6);
  });

  it('are logged as cancelled if the client disconnects midway', async () => {
    (await ask(1))[0]!.destroy();
    await advance();
    expect(server.codes).toEqual(['cancelled']);
  });
});

it('a handler that reserves memory waits until it is available', async () => {
  const [first] = await openMany(1, () => server.open('list').sendAll(LARGE));
  const calls = await openMany(5, () => server.open('list').sendAll(LARGE));
  await advance(1000);
  expect(calls.filter(({ writtenBytes }) => writtenBytes > 0)).toHaveLength(3);
  for (const call of [first!, ...calls]) call.readAll();
  await advance();
  expect(statuses(calls)).toBe('00000');
});
