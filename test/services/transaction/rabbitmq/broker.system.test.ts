import { DatabaseSync } from 'node:sqlite';
import type { ConfirmChannel, Options } from 'amqplib';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { FinalError, Inbox, Outbox, sqliteDatabase, type Database } from '../../../../src/entries/transaction.ts';
import {
  consumeRabbitMq,
  toRabbitMq,
  type RabbitMqConsumerOptions,
  type RabbitMqHandler,
} from '../../../../src/entries/transaction/rabbitmq.ts';
import { isThorough } from '../../../support/budget.ts';
import { Relay } from '../../../support/relay.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRabbitMq, type RabbitMqServer } from '../../../support/servers/rabbitmq.ts';
import { Traces } from '../../../tools/metrics/real-opentelemetry.ts';
import { Latch } from '../latch.ts';

/** The timeout for tests and hooks that start the broker or run its CLI tools. */
const SLOW_MS = 240_000;

describe.runIf(isInstalled('rabbitmq'))('RabbitMQ', () => {
  let broker: RabbitMqServer;
  beforeAll(async () => void (broker = await startRabbitMq()), SLOW_MS);
  afterAll(() => broker.stop());

  const connect = () => broker.connect();
  async function admin<Result>(work: (channel: ConfirmChannel) => Promise<Result>): Promise<Result> {
    const connection = await connect();
    return work(await connection.createConfirmChannel()).finally(() => connection.close());
  }
  const declare = (name: string, more: object = {}) =>
    admin((channel) => channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum', ...more } }));
  const countOf = async (name: string) => (await admin((channel) => channel.checkQueue(name))).messageCount;
  const publish = (text: string, properties: Options.Publish) =>
    admin((channel) => (channel.sendToQueue(queue, Buffer.from(text), properties), channel.waitForConfirms()));

  let [queue, queues] = ['', 0];
  let outbox: Outbox;
  let inbox: Inbox;
  let receiving: Database;
  beforeEach(async () => {
    await declare((queue = `queue-${++queues}`));
    outbox = new Outbox(sqliteDatabase(new DatabaseSync(':memory:')), { traces: true });
    inbox = new Inbox((receiving = sqliteDatabase(new DatabaseSync(':memory:'))));
    await Promise.all([outbox.createTable(), inbox.createTable()]);
    await receiving.transaction((query) => query('CREATE TABLE handled (body integer)'));
  });
  const add = (...bodies: readonly number[]) =>
    outbox.database.transaction(async (query) => {
      for (const body of bodies) await outbox.add(query, { key: `${body % 5}`, body });
    });
  const message = (body: number) => ({ id: `m${body}`, key: 'a', body, attempt: 1 });
  const store: RabbitMqHandler = ({ body }, { query }) => query('INSERT INTO handled VALUES ($1)', [body]);
  const handled = async () =>
    (await receiving.transaction((query) => query('SELECT body FROM handled'))).map(({ body }) => body as number);
  const consume = (handler: RabbitMqHandler, more: Partial<RabbitMqConsumerOptions> = {}) => {
    const consumer = consumeRabbitMq(connect, { queue, inbox, backoffMs: 1, ...more }, handler);
    onTestFinished(() => consumer.close());
    return consumer;
  };

  it('carries a trace from the transaction to the handler', async () => {
    const traces = new Traces();
    await traces.within('checkout', () => add(1));
    await using _ = outbox.relay(toRabbitMq(connect, { queue }));
    consume((...given) => traces.within('work', async () => store(...given)));
    await expect.poll(handled).toEqual([1]);
    expect(traces.paths('work')).toEqual([
      `checkout > create quorate_outbox > send quorate_outbox > process ${queue} > work`,
    ]);
  });

  it('keeps a message in the outbox while its exchange is missing, and while no queue is bound', async () => {
    await add(7);
    const send = toRabbitMq<number>(connect, { exchange: 'shop', routingKey: ({ body }) => `order.${body}` });
    await using relay = outbox.relay(send, { pausesMs: [1e6], onError() {} });
    const failsWith = async (text: string): Promise<string> => {
      await relay.idle();
      const failing = await outbox.failing();
      expect(failing).toMatchObject([{ body: 7, reason: expect.stringContaining(text) }]);
      return failing[0]!.id;
    };
    const id = await failsWith("no exchange 'shop'");
    await admin((channel) => channel.assertExchange('shop', 'topic'));
    await outbox.retry(id);
    await failsWith('no queue for a message to the key "order.7"');
    await admin((channel) => channel.bindQueue(queue, 'shop', 'order.*'));
    await outbox.retry(id);
    await relay.idle();
    expect(await admin((channel) => channel.get(queue))).toMatchObject({
      content: Buffer.from('7'),
      properties: { messageId: id, deliveryMode: 2, contentType: 'application/json', headers: { 'quorate-key': '2' } },
    });
  });

  it('rejects a send when the queue is full', async () => {
    await declare('full', { 'x-queue-type': 'classic', 'x-max-length': 1, 'x-overflow': 'reject-publish' });
    await using send = toRabbitMq(connect, { queue: 'full' });
    await send(message(1));
    await expect(send(message(2))).rejects.toMatchObject({ code: 'not-received' });
  });

  it('handles a duplicate id once, and dead-letters messages that cannot be handled', async () => {
    await declare(`${queue}.dead`);
    await publish('1', {});
    await publish('{', { messageId: 'broken' });
    await publish('2', { messageId: 'x'.repeat(129) });
    await using send = toRabbitMq(connect, { queue });
    for (const body of [3, 4, 5, 5, 6]) await send(message(body));
    const onError = vi.fn();
    const consumer = consume(
      async (...given) => {
        await store(...given);
        if (given[0].body === 3) throw new Error('poison');
        if (given[0].body === 4) throw new FinalError('never');
      },
      { maxAttempts: 2, onError },
    );
    await expect.poll(handled).toEqual([5, 6]);
    await consumer.close();
    await expect.poll(() => countOf(`${queue}.dead`)).toBe(5);
    expect([await countOf(queue), onError.mock.calls.length]).toEqual([0, 6]);
  });

  const refuseOne: RabbitMqHandler = (...given) =>
    given[0].body === 1 ? Promise.reject(new FinalError('never')) : store(...given);

  it.each(['classic', 'quorum'])(
    'keeps a dead letter of a %s queue until its dead letter queue exists',
    async (type) => {
      await declare((queue = `kept-${type}`), { 'x-queue-type': type });
      for (const id of '12') await publish(id, { messageId: id });
      const first = consume(refuseOne, { onError() {} });
      await expect.poll(() => first.status().problems.join()).toContain('has no queue');
      await expect.poll(handled).toEqual([2]);
      await first.close();
      await expect.poll(() => countOf(queue)).toBe(1);
      const second = consume(refuseOne, { onError() {} });
      await expect.poll(() => second.status().problems.join()).toContain('has no queue');
      await declare(`${queue}.dead`, { 'x-queue-type': type });
      await expect.poll(() => second.status().dead).toBe(1);
      await second.close();
      expect([await countOf(queue), await countOf(`${queue}.dead`)]).toEqual([0, 1]);
    },
  );

  it('copies the properties of a dead letter, except those that would expire it or route it elsewhere', async () => {
    for (const name of [`${queue}.dead`, 'copied']) await declare(name);
    const kept = { messageId: '1', type: 'order', timestamp: 5, headers: { tenant: 'ann', sizes: [1.5, 2 ** 40] } };
    await publish('1', { ...kept, expiration: 600_000, userId: 'guest', CC: 'copied' });
    const consumer = consume(refuseOne, { onError() {} });
    await expect.poll(() => consumer.status().dead).toBe(1);
    expect(await admin((channel) => channel.get(`${queue}.dead`))).toMatchObject({
      content: Buffer.from('1'),
      properties: { ...kept, deliveryMode: 2, expiration: undefined, userId: undefined },
    });
    expect(await countOf('copied')).toBe(1);
  });

  it("with `deadLetters: 'reject'`, leaves a dead letter to the dead letter exchange", async () => {
    await declare('rejected');
    await declare((queue = 'rejecting'), { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'rejected' });
    await publish('1', { messageId: '1' });
    consume(refuseOne, { deadLetters: 'reject', onError() {} });
    await expect.poll(() => countOf('rejected')).toBe(1);
  });

  it.runIf(isThorough)('stays subscribed while it may not publish a dead letter', { timeout: SLOW_MS }, async () => {
    await declare(`${queue}.dead`);
    for (const id of '12') await publish(id, { messageId: id });
    await broker.control('set_permissions', 'guest', '.*', '^$', '.*');
    const onError = vi.fn();
    const consumer = consume(refuseOne, { onError });
    try {
      await expect.poll(() => consumer.status().problems.join()).toMatch(/ACCESS.REFUSED/);
      await expect.poll(handled).toEqual([2]);
    } finally {
      await broker.control('set_permissions', 'guest', '.*', '.*', '.*');
    }
    await expect.poll(() => countOf(`${queue}.dead`), { timeout: SLOW_MS }).toBe(1);
    expect(onError.mock.calls.filter(([, failed]) => failed === undefined)).toEqual([]);
  });

  it('on close, finishes and acknowledges running handlers, and requeues the other messages', async () => {
    await using send = toRabbitMq(connect, { queue });
    for (const body of [1, 2, 3]) await send(message(body));
    const [begun, end] = [new Latch(), new Latch()];
    const consumer = consume((...given) => (begun.come(), end.comes.then(() => store(...given))), { prefetch: 2 });
    await begun.comes;
    await expect.poll(() => countOf(queue)).toBe(1);
    const closed = consumer.close();
    end.come();
    await closed;
    expect(await handled()).toEqual([1]);
    await expect.poll(() => countOf(queue)).toBe(2);
  });

  it('subscribes again after its queue was deleted and declared again', async () => {
    const onError = vi.fn();
    consume(store, { onError });
    await publish('1', { messageId: '1' });
    await expect.poll(handled).toEqual([1]);
    await admin((channel) => channel.deleteQueue(queue));
    await expect.poll(() => String(onError.mock.calls)).toMatch(/cancelled.*NOT.FOUND/);
    await declare(queue);
    await publish('2', { messageId: '2' });
    await expect.poll(handled).toEqual([1, 2]);
  });

  it('replaces a connection that has gone silent', async () => {
    await using relay = await Relay.open(broker.port);
    await using send = toRabbitMq(() => broker.connect(relay.port), { queue, timeoutMs: 1e6 });
    await send(message(1));
    relay.freeze();
    await add(2);
    await using _ = outbox.relay(send, { timeoutMs: 1000, pausesMs: [0], pollMs: 20, onError() {} });
    consume(store);
    await expect.poll(handled).toEqual([1, 2]);
  });

  it.runIf(isThorough)(
    'times out while the broker blocks publishers, and reports the reason',
    { timeout: SLOW_MS },
    async () => {
      await add(1);
      await broker.control('set_vm_memory_high_watermark', 'absolute', '1');
      const send = toRabbitMq(connect, { queue, timeoutMs: 500 });
      await using _ = outbox.relay(send, { pausesMs: [0], pollMs: 20, onError() {} });
      try {
        const reason = expect.stringMatching(/no answer within 500 ms.*blocks publishers: low on memory/);
        await expect.poll(() => outbox.failing()).toMatchObject([{ reason }]);
      } finally {
        await broker.control('set_vm_memory_high_watermark', '0.6');
      }
      consume(store);
      await expect.poll(handled).toEqual([1]);
    },
  );

  it.runIf(isThorough)(
    'handles each message once and in order even if the broker is killed',
    { timeout: SLOW_MS },
    async () => {
      // A quorum queue may not come back if its only server is killed within a second of its creation.
      await declare((queue = 'killed'), { 'x-queue-type': 'classic' });
      const bodies = Array.from({ length: 300 }, (_, body) => body);
      const [halfway, killed] = [new Latch(), new Latch()];
      await using _ = outbox.relay(toRabbitMq(connect, { queue }), { pausesMs: [50], pollMs: 50, onError() {} });
      const handler: RabbitMqHandler = async (...given) => {
        await store(...given);
        if (given[0].body === 50) await (halfway.come(), killed.comes);
      };
      consume(handler, { onError() {} });
      await add(...bodies.slice(0, 200));
      await halfway.comes;
      const restarted = broker.restart();
      killed.come();
      await add(...bodies.slice(200));
      await restarted;
      await expect.poll(async () => (await handled()).length, { timeout: SLOW_MS }).toBe(300);
      const byKey = (list: number[]) => [...list].sort((a, b) => (a % 5) - (b % 5));
      expect(byKey(await handled())).toEqual(byKey(bodies));
    },
  );
});
