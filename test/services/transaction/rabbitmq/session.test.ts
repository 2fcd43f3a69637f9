import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { AmqpSession } from '../../../../src/services/transaction/rabbitmq/session.ts';
import { MockAmqp } from './mock-amqp.ts';

function start() {
  const clock = new VirtualClock();
  const channel = new MockAmqp();
  const destroy = vi.fn();
  const connection: MockAmqp = Object.assign(new MockAmqp(), { connection: { stream: { destroy } } });
  connection.createConfirmChannel = async () => channel;
  return {
    clock,
    channel,
    connection,
    destroy,
    open: () => AmqpSession.open(async () => connection, clock, 100, new AbortController().signal),
  };
}

it.each([
  ['channel', 'error'],
  ['channel', 'close'],
  ['connection', 'error'],
  ['connection', 'close'],
] as const)('an AMQP session is marked lost and closed when its %s emits %s', async (part, event) => {
  const scene = start();
  scene.channel.close = () => Promise.reject(new Error('closed already'));
  const session = await scene.open();
  scene[part].emit(event, new Error('gone'));
  await scene.clock.run(1);
  expect([session.lost.reason, scene.connection.isClosed]).toMatchObject([{ code: 'unavailable' }, true]);
});

it('an AMQP connection is closed if its channel cannot be created', async () => {
  const { clock, connection, open } = start();
  connection.createConfirmChannel = () => Promise.reject(new Error('no channel'));
  await expect(open()).rejects.toThrow('no channel');
  await clock.run(1);
  expect(connection.isClosed).toBe(true);
});

it('the socket is destroyed if the broker does not answer a close', async () => {
  const { clock, channel, destroy, open } = start();
  channel.close = () => new Promise(() => {});
  void (await open()).close();
  await clock.run(2001);
  expect(destroy).toHaveBeenCalledOnce();
});

it('an AMQP connection is destroyed if its channel does not open in time, even if `close` fails', async () => {
  const { clock, connection, destroy, open } = start();
  connection.createConfirmChannel = () => new Promise(() => {});
  connection.close = () => Promise.reject(new Error('closed already'));
  await Promise.all([expect(open()).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' }), clock.run(200)]);
  expect(destroy).toHaveBeenCalledOnce();
});

it.each([
  ['confirms', () => Promise.resolve(undefined)],
  ['refuses', () => Promise.reject(new Error('closed already'))],
])('an AMQP connection closes only after the broker %s the close of its channel', async (_, answer) => {
  const { clock, channel, connection, open } = start();
  channel.close = () => sleep(clock, 100).then(answer);
  void (await open()).close();
  await clock.run(99);
  expect(connection.isClosed).toBe(false);
  await clock.run(2);
  expect(connection.isClosed).toBe(true);
});
