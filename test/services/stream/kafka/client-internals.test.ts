import { EventEmitter } from 'node:events';
import kafkajs from 'kafkajs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { kafkaStreams } from '../../../../src/entries/stream/kafka.ts';
import { internalsOf } from '../../../../src/services/stream/kafka/client-internals.ts';
import { test } from './engine-fixtures.ts';
import { FakeKafka } from './fake-kafka.ts';

const { Kafka } = kafkajs;
const brokers = ['127.0.0.1:9092'];
const METHODS = ['admin', 'producer', 'consumer'] as const;

function expectRefusal(kafka: unknown, message: RegExp): void {
  expect(() => kafkaStreams({ kafka: kafka as never })).toThrow(
    expect.objectContaining({ code: 'invalid-option', message: expect.stringMatching(message) }),
  );
}

/** Patches `Kafka.prototype.consumer` for one test. */
function patchConsumer(change: (config: kafkajs.ConsumerConfig) => kafkajs.ConsumerConfig): void {
  const consumer = Reflect.get(Kafka.prototype, 'consumer');
  Kafka.prototype.consumer = function (config) {
    return consumer.call(this, change(config));
  };
  onTestFinished(() => void (Kafka.prototype.consumer = consumer));
}

describe('`kafkaStreams` refuses', () => {
  it.each(['localhost:9092', undefined, {}])('the value %j as a client', (kafka) => {
    expectRefusal(kafka, /^kafka is .*new Kafka\(\{ brokers \}\) of kafkajs 2\.2\.4$/);
  });

  it.each(METHODS)('a client with its own `%s`', (method) => {
    expectRefusal(
      Object.assign(new Kafka({ brokers }), { [method]() {} }),
      new RegExp(`overrides ${method}.*groupIds`),
    );
  });

  it.each(METHODS)('a subclass that overrides `%s`', (method) => {
    class Traced extends Kafka {}
    Object.assign(Traced.prototype, { [method]() {} });
    expectRefusal(new Traced({ brokers }), new RegExp(`overrides ${method}`));
  });

  it('another class with the same methods', () => {
    class Lookalike {
      admin(): void {}
      producer(): void {}
      consumer(): void {}
    }
    expectRefusal(new Lookalike(), /a plain new Kafka/);
  });

  it('a patched prototype that hides the `Cluster`', () => {
    patchConsumer(({ groupId }) => ({ groupId }));
    expectRefusal(new Kafka({ brokers }), /no Cluster/);
  });

  it('a patched prototype that renames groups', () => {
    patchConsumer((config) => ({ ...config, groupId: `staging.${config.groupId}` }));
    expectRefusal(new Kafka({ brokers }), /renames the group quorate to staging\.quorate.*groupIds/);
  });
});

describe('`kafkaStreams` accepts', () => {
  it('a subclass that only sets the configuration', async () => {
    class Configured extends Kafka {
      constructor() {
        super({ brokers });
      }
    }
    await expect(kafkaStreams({ kafka: new Configured() }).close()).resolves.toBeUndefined();
  });

  it('a patched prototype that passes the call on', async () => {
    patchConsumer((config) => config);
    await expect(kafkaStreams({ kafka: new Kafka({ brokers }) }).close()).resolves.toBeUndefined();
  });
});

test('a rebalance waits for a running handler although `consumer` of the prototype is patched', async (world) => {
  using _patch = vi.spyOn(FakeKafka.prototype, 'consumer');
  world.kafka.add('orders', 2);
  await world.orders.append([...'ad'].map((key) => ({ key, data: key })));
  const events: string[] = [];
  const handle = async (): Promise<void> => {
    events.push('start');
    await world.wait(6000);
    events.push('end');
  };
  const consume = () => world.open().stream('orders').consume('g', handle, { concurrency: 2 });
  consume();
  await world.wait();
  await consume().group.untilCaughtUp();
  expect(events).toEqual(['start', 'start', 'end', 'end']);
});

describe('a connection of kafkajs', () => {
  const API_VERSIONS = 18;

  /** A client whose sockets answer `ApiVersions`, and `Metadata` with an empty cluster unless they are silent. */
  function open({ throttleMs = 0, isSilent = false } = {}) {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const socketFactory = ({ onConnect }: { onConnect: () => void }) => {
      const write = (request: Buffer): void => {
        const isHandshake = request.readInt16BE(4) === API_VERSIONS;
        if (isSilent && !isHandshake) return;
        // The handshake has no error, offers version 0 of `Metadata`, and ends with the throttle time.
        const body = Buffer.from(
          isHandshake ? '0000' + '00000001' + '000300000000' + '00000000' : '00'.repeat(8),
          'hex',
        );
        if (isHandshake) body.writeInt32BE(throttleMs, body.length - 4);
        const response = Buffer.concat([Buffer.alloc(4), request.subarray(8, 12), body]);
        response.writeInt32BE(response.length - 4);
        queueMicrotask(() => socket.emit('data', response));
      };
      const socket = Object.assign(new EventEmitter(), { write, end() {}, unref() {} });
      queueMicrotask(onConnect);
      return socket as never;
    };
    const { factory, createAdmin } = internalsOf(
      new Kafka({ brokers, socketFactory, logLevel: kafkajs.logLevel.NOTHING }),
    );
    const connect = async () => {
      const connectionPool = await factory.connectionPoolBuilder.build();
      const broker = factory.brokerPool.createBroker({ connectionPool, logger: factory.rootLogger });
      await broker.connect();
      return broker;
    };
    return { connect, createAdmin };
  }

  it('has no timer once its requests are answered', async () => {
    await (await open().connect()).metadata([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  it('has no timer in an idle admin client', async () => {
    await open().createAdmin().connect();
    expect(vi.getTimerCount()).toBe(0);
  });

  it("still enforces the client's `requestTimeout`", async () => {
    const answer = (await open({ isSilent: true }).connect()).metadata([]).catch((error: unknown) => error);
    await vi.runAllTimersAsync();
    expect(await answer).toMatchObject({ name: 'KafkaJSRequestTimeoutError' });
  });

  it('still sends a request that waited while the broker throttled the client', async () => {
    const answered = vi.fn();
    void (await open({ throttleMs: 500 }).connect()).metadata([]).then(answered);
    await vi.advanceTimersByTimeAsync(0);
    expect(answered).not.toHaveBeenCalled();
    await vi.runAllTimersAsync();
    expect(answered).toHaveBeenCalledOnce();
  });
});
