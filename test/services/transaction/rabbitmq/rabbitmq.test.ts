import { DatabaseSync } from 'node:sqlite';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { FinalError, Inbox, Outbox, sqliteDatabase } from '../../../../src/entries/transaction.ts';
import {
  consumeRabbitMq,
  toRabbitMq,
  type RabbitMqConsumerOptions,
  type RabbitMqHandler,
} from '../../../../src/entries/transaction/rabbitmq.ts';
import { connectionReset, intercept } from '../intercept.ts';
import { Latch } from '../latch.ts';
import { MockAmqp } from './mock-amqp.ts';

let clock: VirtualClock;
let connections: MockAmqp[];
beforeEach(() => void ([clock, connections] = [new VirtualClock(), []]));
const connect = async (): Promise<MockAmqp> => connections[connections.push(new MockAmqp()) - 1]!;

/** Advances the clock in steps of 100 ms, letting pending work finish after each step. */
async function advance(ms = 0): Promise<void> {
  for (let left = ms; left >= 0; left -= 100) {
    await new Promise((resolve) => setImmediate(resolve));
    if (left > 0) clock.advance(100);
  }
}

describe('a RabbitMQ target', () => {
  const message = (id: string) => ({ id, key: id, body: 1, attempt: 1 });
  const outcome = (sent: Promise<void>): Promise<unknown> =>
    sent.then(
      () => 'sent',
      (error: unknown) => error,
    );

  it('shares one connection, and fails only the message that the broker returned', async () => {
    const send = toRabbitMq(connect, { exchange: 'shop', clock });
    const sent = ['a', 'b'].map((id) => outcome(send(message(id))));
    await advance();
    connections[0]!.emit('return', { properties: { messageId: 'b' } });
    for (const confirm of connections[0]!.confirms) confirm(null);
    expect(await Promise.all(sent)).toMatchObject(['sent', { code: 'not-found', outcome: 'failed' }]);
    expect(connections.map(({ calls }) => calls)).toEqual([['publish a', 'publish b']]);
  });

  it.each([
    [{ queue: 'orders' }, '', 'orders'],
    [{ exchange: 'shop' }, 'shop', 'k'],
    [{ exchange: 'shop', routingKey: ({ id }: { id: string }) => `to.${id}` }, 'shop', 'to.m'],
    [{ exchange: 'shop', routingKey: '' }, 'shop', ''],
  ])('sends persistent, mandatory messages to %j, including after a reconnect', async (route, exchange, routingKey) => {
    const publish = vi.spyOn(MockAmqp.prototype, 'publish');
    onTestFinished(() => publish.mockRestore());
    const send = toRabbitMq(connect, { ...route, clock });
    const headers = { 'quorate-key': 'k', traceparent: 'trace' };
    const properties = { messageId: 'm', headers, contentType: 'application/json', persistent: true, mandatory: true };
    for (const at of [0, 1]) {
      const sent = outcome(send({ id: 'm', key: 'k', body: ['é'], attempt: at + 1, traceparent: 'trace' }));
      await advance(200);
      expect(publish.mock.calls[at]!.slice(0, 4)).toEqual([exchange, routingKey, Buffer.from('["é"]'), properties]);
      connections[at]!.emit('close');
      expect(await sent).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    }
  });

  it('fails nacked and unconfirmed messages, and closes the connection on a confirm timeout', async () => {
    const send = toRabbitMq(connect, { queue: 'orders', clock, timeoutMs: 500 });
    const sent = ['a', 'b', 'c'].map((id) => outcome(send(message(id))));
    await advance();
    connections[0]!.confirms[2]!(null);
    connections[0]!.confirms[1]!(new Error('nack'));
    await advance(700);
    expect(await Promise.all(sent)).toMatchObject([{ code: 'timeout' }, { code: 'not-received' }, 'sent']);
    expect(connections).toMatchObject([{ isClosed: true }]);
  });

  it('publishes nothing while the broker blocks it, and keeps its connection', async () => {
    const send = toRabbitMq(connect, { exchange: 'shop', clock, timeoutMs: 1000 });
    const first = outcome(send(message('a')));
    await advance();
    connections[0]!.emit('blocked', 'low on disk');
    const second = outcome(send(message('b')));
    await advance(1200);
    const timeout = { code: 'timeout', message: expect.stringContaining('low on disk') };
    expect([await first, await second]).toMatchObject([timeout, timeout]);
    void outcome(send(message('c')));
    await advance();
    connections[0]!.emit('unblocked');
    await advance();
    expect(connections.map(({ calls }) => calls)).toEqual([['publish a', 'publish c']]);
  });

  it('backs off between connection attempts, however many messages fail', async () => {
    const refuse = vi.fn(() => Promise.reject(new Error('refused')));
    const send = toRabbitMq(refuse, { queue: 'orders', clock });
    const sending = (async () => {
      for (let n = 0; n < 100; n++) await outcome(send(message('a')));
    })();
    await advance(1500);
    expect(refuse.mock.calls.length).toSatisfy((count: number) => count >= 4 && count <= 6);
    await send.close();
    await sending;
    await expect(send(message('a'))).rejects.toMatchObject({ code: 'closed' });
  });

  it('reconnects immediately, once for all messages, after losing a working connection', async () => {
    await using send = toRabbitMq(connect, { exchange: 'shop', clock });
    const first = send(message('a'));
    await advance();
    connections[0]!.confirms[0]!(undefined);
    await first;
    connections[0]!.emit('close');
    for (const id of 'bcd') void outcome(send(message(id)));
    await advance();
    expect(connections.map(({ calls }) => calls.join())).toEqual(['publish a', 'publish b,publish c,publish d']);
  });

  it('abandons a send when its signal aborts, and keeps the connection', async () => {
    await using send = toRabbitMq(connect, { queue: 'orders', clock });
    const controller = new AbortController();
    const sent = outcome(send(message('a'), { signal: controller.signal }));
    await advance();
    controller.abort(new Error('given up'));
    await advance();
    expect([await sent, connections]).toMatchObject([{ message: 'given up' }, [{ isClosed: false }]]);
  });

  it('closes a connection that opens too late', async () => {
    const late = new Latch();
    const sent = outcome(toRabbitMq(() => late.comes.then(connect), { queue: 'orders', clock })(message('a')));
    await advance(10_200);
    expect(await sent).toMatchObject({ code: 'timeout' });
    late.come();
    await advance();
    expect(connections).toMatchObject([{ isClosed: true, calls: [] }]);
  });

  it('disconnects when its last relay closes, and conflicts with a relay to another queue', async () => {
    const outbox = new Outbox(sqliteDatabase(new DatabaseSync(':memory:')));
    await outbox.createTable();
    const send = toRabbitMq(connect, { queue: 'größe', clock });
    const relays = [outbox.relay(send), outbox.relay(send)];
    expect(() => outbox.relay(toRabbitMq(connect, { queue: 'grüße' }))).toThrow('has a relay to "RabbitMQ queue gr');
    void outcome(send(message('a')));
    await relays[0]!.close();
    expect(connections).toMatchObject([{ isClosed: false }]);
    await relays[1]!.close();
    expect(connections).toMatchObject([{ isClosed: true }]);
  });

  it.each([
    [{}, 'queue'],
    [{ queue: '' }, 'queue'],
    [{ queue: 'a', exchange: 'b' }, 'queue'],
    [{ exchange: 'ü'.repeat(128) }, 'exchange'],
    [{ exchange: 'a'.repeat(255), routingKey: 7 }, 'routingKey'],
    [{ queue: 'a', timeoutMs: 0 }, 'timeoutMs'],
  ])('rejects invalid options: %#', (options, option) => {
    expect(() => toRabbitMq(connect, options as never)).toThrow(expect.objectContaining({ option }));
  });
});

describe('a RabbitMQ consumer', () => {
  let inbox: Inbox;
  /** Statements that match this pattern fail. */
  let failing: RegExp | null;
  let handled: string[];
  const onError = vi.fn();
  beforeEach(async () => {
    [failing, handled] = [null, []];
    onError.mockClear();
    const database = sqliteDatabase(new DatabaseSync(':memory:'));
    inbox = new Inbox(
      intercept(database, (text, run) => (failing?.test(text) ? Promise.reject(connectionReset()) : run()), clock),
    );
    await inbox.createTable();
  });
  const record: RabbitMqHandler = ({ id }) => handled.push(id);
  async function consume(handler: RabbitMqHandler, more: Partial<RabbitMqConsumerOptions> = {}) {
    const consumer = consumeRabbitMq(connect, { queue: 'orders', inbox, clock, onError, ...more }, handler);
    onTestFinished(() => consumer.close());
    await advance();
    return consumer;
  }

  it('retries with backoff, blocks only that key, and rejects the message after maxAttempts', async () => {
    const poison: RabbitMqHandler = ({ id, attempt }) => {
      handled.push(`${id} ${attempt}`);
      if (id === 'a1') throw new Error('poison');
    };
    await consume(poison, { maxAttempts: 3, deadLetters: 'reject' });
    connections[0]!.deliver('a1', 'a2', 'b1');
    await advance(400);
    expect(handled).toEqual(['a1 1', 'b1 1']);
    await advance(3000);
    expect(handled).toEqual(['a1 1', 'b1 1', 'a1 2', 'a1 3', 'a2 1']);
    expect(connections[0]!.calls).toEqual(['prefetch 32', 'ack b1', 'reject a1', 'ack a2']);
    expect(onError.mock.lastCall).toMatchObject([{ message: 'poison' }, { id: 'a1', attempt: 3, isDead: true }]);
  });

  const refuseA1: RabbitMqHandler = ({ id }) => id === 'a1' && Promise.reject(new FinalError('no'));

  it('acknowledges a dead letter only after the broker has confirmed its copy, on another connection', async () => {
    const consumer = await consume(refuseA1);
    connections[0]!.deliver('a1', 'a2');
    await advance();
    expect(connections.map(({ calls }) => calls.join())).toEqual(['prefetch 32', 'publish orders.dead']);
    connections[1]!.confirms[0]!(null);
    await advance();
    expect(connections[0]!.calls).toEqual(['prefetch 32', 'ack a1', 'ack a2']);
    await consumer.close();
    expect(connections).toMatchObject([{ isClosed: true }, { isClosed: true }]);
  });

  it.each<[string, (broker: MockAmqp) => void]>([
    ['is missing', (broker) => (broker.emit('return', { properties: { messageId: 'a1' } }), broker.confirms[0]!(null))],
    ['is full', (broker) => broker.confirms[0]!(new Error('nack'))],
    ['is forbidden', (broker) => broker.emit('error', new Error('ACCESS_REFUSED'))],
  ])('keeps and reports a dead letter while its queue %s, and handles other keys', async (_, refuse) => {
    const consumer = await consume(refuseA1);
    connections[0]!.deliver('a1', 'a2');
    await advance();
    refuse(connections[1]!);
    connections[0]!.deliver('b1');
    await advance(1300);
    expect(connections[0]!.calls).toEqual(['prefetch 32', 'ack b1']);
    expect(consumer.status()).toMatchObject({ dead: 0, problems: [expect.stringContaining('moved to orders.dead')] });
    expect(onError.mock.lastCall).toMatchObject([{ code: 'not-received' }, { id: 'a1', isDead: false }]);
    connections.at(-1)!.confirms.at(-1)!(null);
    await advance();
    expect(connections[0]!.calls.slice(2)).toEqual(['ack a1', 'ack a2']);
  });

  it('leaves a dead letter in its queue if the consumer closes before it could be moved', async () => {
    const consumer = await consume(refuseA1);
    connections[0]!.deliver('a1');
    await advance();
    connections[1]!.confirms[0]!(new Error('nack'));
    await consumer.close();
    expect(connections[0]!.calls).toEqual(['prefetch 32']);
  });

  it('does not acknowledge a dead letter whose copy is still unconfirmed after `drainMs`', async () => {
    const consumer = await consume(refuseA1, { drainMs: 200 });
    connections[0]!.deliver('a1');
    await advance();
    await Promise.all([consumer.close(), advance(11_000)]);
    expect([connections[0]!.calls, consumer.status().dead]).toEqual([['prefetch 32'], 0]);
  });

  it.each([
    ['the header CC, which would route it to other queues', { headers: { CC: ['bills'] } }, 'bills'],
    ['its expiration, which would delete it', { expiration: '60000' }, '60000'],
    ['its user id, which the broker would refuse', { userId: 'shop' }, 'shop'],
  ])('copies a dead letter without %s', async (_, properties, dropped) => {
    const [subscribe, publish] = [vi.spyOn(MockAmqp.prototype, 'consume'), vi.spyOn(MockAmqp.prototype, 'publish')];
    onTestFinished(() => [subscribe, publish].forEach((spy) => spy.mockRestore()));
    await consume(refuseA1);
    subscribe.mock.calls[0]![1]({ content: Buffer.from('1'), properties: { messageId: 'a1', ...properties } });
    await advance();
    connections[1]!.confirms[0]!(null);
    expect(JSON.stringify(publish.mock.calls[0]![3])).not.toContain(dropped);
  });

  it('handles a redelivered message once per queue, and acknowledges every delivery', async () => {
    for (const queue of ['orders', 'bills', 'orders']) await consume(record, { queue });
    for (const connection of connections) connection.deliver('a1', 'a1');
    await advance();
    expect(handled).toEqual(['a1', 'a1']);
    expect(connections.map(({ calls }) => calls.slice(1).join())).toEqual(Array(3).fill('ack a1,ack a1'));
  });

  it('queues a new delivery behind an earlier message of its key that is being retried', async () => {
    await consume(({ id, attempt }) =>
      id === 'a2' && attempt === 1 ? Promise.reject(new Error('once')) : handled.push(id),
    );
    connections[0]!.deliver('a1', 'a2');
    await advance();
    connections[0]!.deliver('a3');
    await advance(1100);
    expect(handled).toEqual(['a1', 'a2', 'a3']);
  });

  it('immediately rejects a message that has no id or whose handler throws a FinalError', async () => {
    await consume(() => Promise.reject(new FinalError('no')), { deadLetters: 'reject' });
    connections[0]!.deliver('', 'a1');
    await advance();
    expect(connections[0]!.calls).toEqual(['prefetch 32', 'reject ', 'reject a1']);
  });

  it('`status()` shows a lost connection until the consumer has subscribed again', async () => {
    const consumer = await consume(record);
    expect(consumer.status()).toEqual({ state: 'consuming', handled: 0, retried: 0, dead: 0, problems: [] });
    connections[0]!.emit('close');
    await advance();
    expect(consumer.status()).toMatchObject({ state: 'connecting', problems: [onError.mock.lastCall![0].message] });
    await advance(2000);
    expect(consumer.status()).toMatchObject({ state: 'consuming', problems: [] });
  });

  it('`status()` lists a failing message while others pass, and a dead letter until the next is handled', async () => {
    const consumer = await consume(({ id }) => id === 'a1' && Promise.reject(new Error('poison')), { maxAttempts: 2 });
    connections[0]!.deliver('a1', 'b1');
    await advance();
    const problems = ['the message a1: poison'];
    expect(consumer.status()).toMatchObject({ handled: 1, retried: 1, dead: 0, problems });
    await advance(1100);
    connections[1]!.confirms[0]!(null);
    await advance();
    expect(consumer.status()).toMatchObject({ handled: 1, retried: 1, dead: 1, problems });
    connections[0]!.deliver('a2');
    await advance();
    expect(consumer.status()).toMatchObject({ handled: 2, problems: [] });
  });

  it('`status()` shows an outage of the database until the message is handled', async () => {
    const consumer = await consume(record);
    failing = /./;
    connections[0]!.deliver('a1');
    await advance();
    expect(consumer.status().problems).toEqual([expect.stringMatching(/^the message a1: /)]);
    failing = null;
    await advance(1100);
    expect(consumer.status()).toMatchObject({ handled: 1, problems: [] });
  });

  it('`status()` is `draining` while `close` waits for a handler, and then `closed`', async () => {
    const finished = new Latch();
    const consumer = await consume(() => finished.comes);
    connections[0]!.deliver('a1');
    await advance();
    const closed = consumer.close();
    await advance();
    expect(consumer.status().state).toBe('draining');
    finished.come();
    await closed;
    expect(consumer.status()).toEqual({ state: 'closed', handled: 1, retried: 0, dead: 0, problems: [] });
  });

  it('dead-letters no message while the database is unavailable', async () => {
    await consume(record, { maxAttempts: 1, maxBackoffMs: 1000 });
    failing = /./;
    connections[0]!.deliver('a1');
    await advance(5000);
    failing = null;
    await advance(1100);
    expect([handled, connections[0]!.calls]).toEqual([['a1'], ['prefetch 32', 'ack a1']]);
  });

  it('does not count an outage of the database as attempts', async () => {
    await consume(({ attempt }) => handled.push(String(attempt)), { maxBackoffMs: 100 });
    failing = /./;
    connections[0]!.deliver('a1');
    await advance(500);
    failing = null;
    await advance(1100);
    expect(handled).toEqual(['1']);
  });

  it('rejects content that is not UTF-8, and subscribes again when the broker cancels it', async () => {
    const subscribe = vi.spyOn(MockAmqp.prototype, 'consume');
    onTestFinished(() => subscribe.mockRestore());
    await consume(record, { deadLetters: 'reject' });
    const deliver = subscribe.mock.calls[0]![1];
    deliver({ content: Buffer.from([34, 255, 34]), properties: { messageId: 'a' } });
    deliver(null);
    await advance(200);
    expect(connections.map(({ calls }) => calls.join())).toEqual(['prefetch 32,reject a', 'prefetch 32']);
  });

  it('does not order messages without a key, and rejects none if maxAttempts is Infinity', async () => {
    const subscribe = vi.spyOn(MockAmqp.prototype, 'consume');
    onTestFinished(() => subscribe.mockRestore());
    const handler: RabbitMqHandler = ({ id, attempt }) => id === 'a' && attempt < 12 && Promise.reject(new Error('no'));
    await consume(handler, { maxAttempts: Infinity, backoffMs: 10, maxBackoffMs: 10 });
    for (const messageId of 'abc')
      subscribe.mock.calls[0]![1]({ content: Buffer.from('1'), properties: { messageId } });
    await advance(1200);
    expect(connections[0]!.calls.slice(1)).toEqual(['ack b', 'ack c', 'ack a']);
  });

  it('subscribes again when it cannot acknowledge', async () => {
    await consume(record);
    connections[0]!.ack = () => {
      throw connectionReset();
    };
    connections[0]!.deliver('a1');
    await advance(200);
    expect(connections.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  });

  it('stays subscribed on close until the handler finishes, so no standby consumer overtakes it', async () => {
    const end = new Latch();
    const consumer = await consume(() => end.comes, { prefetch: 5 });
    connections[0]!.deliver('a1', 'a2');
    await advance();
    const closed = consumer.close();
    await advance();
    connections[0]!.deliver('b1', '');
    end.come();
    await closed;
    expect(connections[0]!.calls).toEqual(['prefetch 5', 'ack a1']);
  });

  it('logs a failed message without its content', async () => {
    const log = vi.fn();
    await consume(() => Promise.reject(new FinalError('no')), { onError: undefined, log, deadLetters: 'reject' });
    connections[0]!.deliver('a1');
    await advance();
    expect(log.mock.lastCall![2]).toMatchObject({ id: 'a1', attempt: 1, isDead: true });
    expect(log.mock.lastCall![2]).not.toHaveProperty('content');
  });

  it('does not acknowledge a message whose transaction failed to commit', async () => {
    await consume(record);
    failing = /COMMIT/;
    connections[0]!.deliver('a1');
    await advance(300);
    expect([onError.mock.calls.length, connections[0]!.calls]).toEqual([1, ['prefetch 32']]);
  });

  it('rolls back a handler whose channel is lost, and acknowledges only the redelivery', async () => {
    const end = new Latch();
    await consume(async (message, delivery) => (await end.comes, delivery.signal.aborted || record(message, delivery)));
    connections[0]!.deliver('a1', 'a2');
    await advance();
    connections[0]!.emit('close', new Error('CONNECTION_FORCED'));
    end.come();
    await advance(200);
    connections[1]!.deliver('a1', 'a2');
    await advance();
    expect(handled).toEqual(['a1', 'a2']);
    expect(connections.map(({ calls }) => calls.filter((call) => call.startsWith('ack')))).toEqual([
      [],
      ['ack a1', 'ack a2'],
    ]);
    expect(onError).toHaveBeenCalledExactlyOnceWith(
      expect.objectContaining({ message: expect.stringContaining('FORCED') }),
    );
  });

  it('closes after drainMs though a handler hangs, and aborts its signal', async () => {
    const signals: AbortSignal[] = [];
    const consumer = await consume((_, { signal }) => new Promise(() => signals.push(signal)), { drainMs: 1000 });
    connections[0]!.deliver('a1');
    await advance();
    const closed = consumer.close();
    await advance(900);
    expect([signals[0]!.aborted, connections[0]!.isClosed]).toEqual([false, false]);
    await advance(300);
    expect([signals[0]!.aborted, connections[0]!.isClosed]).toEqual([true, false]);
    await advance(1000);
    await closed;
    expect([signals[0]!.aborted, connections[0]!.isClosed, connections[0]!.calls]).toEqual([
      true,
      true,
      ['prefetch 32'],
    ]);
  });

  it.each([{ queue: '' }, { consumer: 'a'.repeat(129) }, { prefetch: 0 }, { prefetch: 65_536 }, { maxAttempts: 0 }])(
    'rejects invalid options: %#',
    async (more) => {
      await expect(consume(record, more as object)).rejects.toMatchObject({ option: Object.keys(more)[0] });
    },
  );
});
