import { beforeEach, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import {
  BranchFence,
  HalfMessages,
  Outbox,
  type Database,
  type FailingMessage,
} from '../../../../src/entries/transaction.ts';
import { CommitOrder, earlierThan } from '../../../../src/services/transaction/messages/commit-order.ts';
import type { DatabaseFixture } from '../databases.ts';
import { connectionReset, intercept, withClock, type Interceptor } from '../intercept.ts';
import { Latch } from '../latch.ts';

export function halfMessageCases(fixture: DatabaseFixture): void {
  let clock: VirtualClock;
  let local: Database;
  let outbox: Outbox;
  let number = 0;
  beforeEach(async () => {
    clock = new VirtualClock(0, 1e12);
    number++;
    local = withClock(fixture.database, clock);
    outbox = new Outbox(local, { table: `half_outbox_${number}` });
    await outbox.createTable();
    await new BranchFence(local).createTable();
    await fixture.database.connection((query) => query('CREATE TABLE IF NOT EXISTS orders (id varchar(40))'));
    await producer().createTable();
  });
  const producer = (interceptor: Interceptor = (_, run) => run(), database = local): HalfMessages => {
    const fence = new BranchFence(intercept(database, interceptor, clock));
    return new HalfMessages({ producer: `p${number}`, outbox, fence });
  };
  const order = (halfMessages: HalfMessages, id = `order-${number}`): Promise<string> =>
    halfMessages.send({ id, key: id, body: 'paid' }, async (query) => {
      await query(`INSERT INTO orders VALUES ('${id}')`);
      return 'done';
    });

  /** Runs all due checks and the relay, then returns the number of orders and the ids of the sent messages. */
  const outcome = async (): Promise<{ orders: number; sent: string[] }> => {
    clock.advance(6000);
    await using check = producer().check();
    await check.idle();
    const sent: string[] = [];
    await using relay = outbox.relay(({ id }) => void sent.push(id));
    await relay.idle();
    const orders = await fixture.database.connection((query) =>
      query(`SELECT id FROM orders WHERE id = 'order-${number}'`),
    );
    return { orders: orders.length, sent };
  };

  it('sends the message of a committed transaction exactly once', async () => {
    expect(await order(producer())).toBe('done');
    expect(await order(producer())).toBe('done');
    expect(await outcome()).toEqual({ orders: 1, sent: [`order-${number}`] });
  });

  it('sends the message on a retry if the first call committed but failed to submit it', async () => {
    const failing = intercept(
      local,
      (text, run) => (/^INSERT.* INTO \S*half_outbox/.test(text) ? Promise.reject(connectionReset()) : run()),
      clock,
    );
    const errors: unknown[] = [];
    const options = {
      producer: `p${number}`,
      fence: new BranchFence(local),
      onError: (error: unknown) => errors.push(error),
    };
    await order(new HalfMessages({ ...options, outbox: new Outbox(failing, { table: `half_outbox_${number}` }) }));
    expect(errors).toHaveLength(1);
    await order(producer());
    expect(await outcome()).toEqual({ orders: 1, sent: [`order-${number}`] });
  });

  it('sends nothing when the local transaction fails, and allows a retry', async () => {
    const failing = producer().send({ id: `order-${number}`, key: 'a', body: 1 }, () => {
      throw new Error('sold out');
    });
    await expect(failing).rejects.toThrow('sold out');
    expect(await outcome()).toEqual({ orders: 0, sent: [] });
    expect(await order(producer())).toBe('done');
  });

  /** A producer whose transactions wait before they begin. */
  const slowProducer = () => {
    const [waits, begin] = [new Latch(), new Latch()];
    const wait: Interceptor = async (_, run) => (waits.come(), await begin.comes, run());
    return { half: producer(wait, withClock(fixture.open(), clock)), waits, begin };
  };
  const soldOut = (): never => {
    throw new Error('sold out');
  };

  it('keeps the message for a call in flight when another call with the same id fails', async () => {
    const { half, waits, begin } = slowProducer();
    const slow = order(half);
    await waits.comes;
    await expect(producer().send({ id: `order-${number}`, key: 'a', body: 1 }, soldOut)).rejects.toThrow('sold out');
    begin.come();
    await slow;
    expect(await outcome()).toEqual({ orders: 1, sent: [`order-${number}`] });
  });

  it('removes the message when all calls with its id have failed', async () => {
    const { half, waits, begin } = slowProducer();
    const message = { id: `order-${number}`, key: 'a', body: 1 };
    const slow = half.send(message, soldOut);
    await waits.comes;
    await expect(producer().send(message, soldOut)).rejects.toThrow('sold out');
    begin.come();
    await expect(slow).rejects.toThrow('sold out');
    expect((await half.status()).waiting).toBe(0);
  });

  it("sends a key's messages in commit order, regardless of when they were stored or released", async () => {
    const [first, second] = [`first-${number}`, `second-${number}`];
    const { half, waits, begin } = slowProducer();
    const slow = half.send({ id: second, key: 'a', body: 2 }, () => {});
    await waits.comes;
    let isDown = false;
    const failing = intercept(local, (_, run) => (isDown ? Promise.reject(connectionReset()) : run()), clock);
    const options = { producer: `p${number}`, fence: new BranchFence(local), onError() {} };
    const cutOff = new HalfMessages({ ...options, outbox: new Outbox(failing, { table: `half_outbox_${number}` }) });
    await cutOff.send({ id: first, key: 'a', body: 1 }, () => (isDown = true));
    begin.come();
    await slow;
    expect((await outcome()).sent).toEqual([first, second]);
  });

  // SQLite runs only one transaction at a time.
  it.runIf(fixture.dialect !== 'sqlite')(
    'reports a transaction that stays open, and does not wait for it',
    async () => {
      const errors: unknown[] = [];
      await producer().send({ id: `order-${number}`, key: 'a', body: 1 }, async () => {
        clock.advance(6000);
        await using check = producer().check({ onError: (error) => errors.push(error) });
        await check.idle();
      });
      expect(errors).toMatchObject([{ code: 'branch-busy' }]);
      expect((await outcome()).sent).toEqual([`order-${number}`]);
    },
  );

  it('does not check a message before it is due, even if a later message with its key is sent', async () => {
    const { half, waits, begin } = slowProducer();
    const slow = half.send({ id: `slow-${number}`, key: 'a', body: { n: 2 } }, () => {});
    await waits.comes;
    await producer().send({ id: `quick-${number}`, key: 'a', body: { n: 1 } }, () => {});
    clock.advance(5999);
    await using check = producer().check();
    await check.idle();
    expect((await half.status()).waiting).toBe(1);
    begin.come();
    await slow;
    const sent: unknown[] = [];
    await using relay = outbox.relay(({ key, body }) => void sent.push([key, body]));
    await relay.idle();
    expect(sent).toEqual([1, 2].map((n) => ['a', { n }]));
  });

  it('runs no transaction when the message cannot be stored', async () => {
    const away = new Outbox(
      intercept(local, () => Promise.reject(connectionReset())),
      { table: `half_outbox_${number}` },
    );
    const halfMessages = new HalfMessages({ producer: `p${number}`, outbox: away, fence: new BranchFence(local) });
    await expect(order(halfMessages)).rejects.toMatchObject({ code: 'database-unavailable', outcome: 'failed' });
    expect(await outcome()).toEqual({ orders: 0, sent: [] });
  });

  it('rejects a transaction that starts after its message was checked (dtm: MsgDoAndSubmitBusiLater)', async () => {
    let hasWaited = false;
    const wait: Interceptor = async (_, run) => {
      if (!hasWaited) {
        hasWaited = true;
        expect(await outcome()).toEqual({ orders: 0, sent: [] });
      }
      return run();
    };
    const late = producer(wait, withClock(fixture.open(), clock));
    await expect(order(late)).rejects.toMatchObject({ code: 'checked-too-early', outcome: 'failed' });
    expect(await outcome()).toEqual({ orders: 0, sent: [] });
  });

  it('sends the message if COMMIT succeeds but throws (dtm: MsgDoAndSubmitCommitAfterFailed)', async () => {
    let isOrdering = false; // on MariaDB, the check of the table's format has an earlier COMMIT
    const halfMessages = producer(async (text, run) => {
      const result = await run();
      isOrdering ||= text.startsWith('INSERT INTO orders');
      if (text !== 'COMMIT' || !isOrdering) return result;
      isOrdering = false;
      throw new Error('something else is wrong');
    });
    await expect(order(halfMessages)).rejects.toThrow('something else');
    expect(await outcome()).toEqual({ orders: 1, sent: [`order-${number}`] });
  });

  it('keeps a message whose checks fail, and calls onAlarm', async () => {
    const halfMessages = producer(() => Promise.reject(connectionReset())); // the orders database is unavailable
    await expect(order(halfMessages)).rejects.toMatchObject({ code: 'database-unavailable' });
    const alarms: FailingMessage[] = [];
    await using check = halfMessages.check({ pausesMs: [1000], alarmAfter: 3, onAlarm: (half) => alarms.push(half) });
    for (const ms of [6000, 1000, 1000, 1000]) {
      clock.advance(ms);
      await check.idle();
    }
    const id = `order-${number}`;
    expect(alarms).toMatchObject([
      { id, attempts: 3 },
      { id, attempts: 4 },
    ]);
    expect(await halfMessages.failing()).toMatchObject([{ id, key: id, attempts: 4 }]);
    expect(await halfMessages.submit(id)).toBe(true);
    expect((await outcome()).sent).toEqual([id]);
  });

  it('replaces a commit timestamp left by an earlier use of the same id', async () => {
    const commits = new CommitOrder(new BranchFence(local));
    await local.transaction((query) => commits.stamp(query, 'third'));
    for (const id of ['first', 'second', 'third']) await order(producer(), id);
    expect(earlierThan('third', await commits.committed(['third', 'second', 'first']))).toEqual(['first', 'second']);
  });

  it('requires the `producer` option', () => {
    const options = { outbox, fence: new BranchFence(local) };
    expect(() => new HalfMessages({ ...options } as never)).toThrow('producer is undefined');
  });
}
