import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { listenerOf } from '../../../src/engines/sql/listen.ts';
import { SharedListener, type Listen } from '../../../src/engines/sql/shared-listen.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** A mock pool of `pg`, and a function that listens on it as a separate part would. */
function setUp() {
  const clock = new VirtualClock();
  const clients: Client[] = [];
  class Client extends EventEmitter {
    readonly statements: string[] = [];
    connect = async () => void clients.push(this);
    query = async (text: string): Promise<unknown> => this.statements.push(text);
    end = vi.fn(async () => {});
  }
  const pool = { Client: Client as new () => Client };
  const heard: string[] = [];
  const listen = (channel: string, name = channel) =>
    listenerOf(pool, clock)!(
      channel,
      (text) => heard.push(`${name}: ${text}`),
      () => heard.push(`${name} ended`),
    );
  return { clock, clients, heard, listen };
}

it('the listeners of a pool share one connection, and hear only their own channel', async () => {
  const { clients, heard, listen } = setUp();
  await Promise.all([listen('jobs', 'a'), listen('sagas', 'b'), listen('jobs', 'c')]);
  clients[0]!.emit('notification', { channel: 'jobs', payload: 'x' });
  expect([clients.length, heard]).toEqual([1, ['a: x', 'c: x']]);
});

it('a channel stays until its last listener stops, and the connection until the last of all', async () => {
  const { clients, heard, listen } = setUp();
  const [a, b, c] = await Promise.all([listen('jobs', 'a'), listen('jobs', 'b'), listen('sagas', 'c')]);
  await a();
  await a();
  clients[0]!.emit('notification', { channel: 'jobs', payload: 'x' });
  await b();
  expect([heard, clients[0]!.statements.slice(3)]).toEqual([['b: x'], ['UNLISTEN "jobs"']]);
  expect(clients[0]!.end).not.toHaveBeenCalled();
  await c();
  expect(clients[0]!.end).toHaveBeenCalledOnce();
});

it('a lost connection ends all its listeners, and its late events do not affect the next connection', async () => {
  const { clients, heard, listen } = setUp();
  const [stop] = await Promise.all([listen('a'), listen('b')]);
  clients[0]!.emit('error');
  await listen('c');
  clients[0]!.emit('error');
  await stop(true);
  expect([heard, clients.map(({ end }) => end.mock.calls.length)]).toEqual([
    ['a ended', 'b ended'],
    [1, 0],
  ]);
});

it('a listener that finds the connection dead closes it for the others too', async () => {
  const { clients, heard, listen } = setUp();
  const [stop] = await Promise.all([listen('a'), listen('b')]);
  await stop(true);
  await listen('a');
  expect([heard, clients.length]).toEqual([['b ended'], 2]);
});

it('a connection is replaced if it does not answer a new listener', async () => {
  const { clock, clients, heard, listen } = setUp();
  await listen('a');
  clients[0]!.query = () => new Promise(() => {});
  const [reason] = await Promise.all([listen('b').catch((error: unknown) => error), clock.run(31_000)]);
  await listen('b');
  expect([reason, heard, clients.length]).toMatchObject([{ code: 'timeout' }, ['a ended'], 2]);
});

it('a late failure to listen on a lost connection does not close the next connection', async () => {
  const { clock, clients, heard, listen } = setUp();
  await listen('a');
  clients[0]!.query = () => new Promise(() => {});
  const late = listen('b').catch((error: unknown) => error);
  clients[0]!.emit('error');
  await listen('c');
  await clock.run(31_000);
  expect([await late, heard]).toMatchObject([{ code: 'timeout' }, ['a ended', 'b ended']]);
  expect(clients[1]!.end).not.toHaveBeenCalled();
});

it('the last listener stops without an error if its connection fails to close', async () => {
  const { clients, listen } = setUp();
  const stop = await listen('a');
  clients[0]!.end.mockRejectedValue(new Error('gone'));
  await expect(stop()).resolves.toBeUndefined();
});

it('a connection of `pg` runs one statement at a time', async () => {
  const { clock, clients, listen } = setUp();
  await listen('a');
  const sentAt: number[] = [];
  clients[0]!.query = () => (sentAt.push(clock.now()), new Promise<void>((resolve) => clock.after(10, resolve)));
  await Promise.all([listen('b'), listen('c'), listen('d'), clock.run(100)]);
  expect(sentAt).toEqual([0, 10, 20]);
});

it('a connection that the driver has restored stays open, and tells its listener of the gap', async () => {
  const connection = { listen: vi.fn<Listen>(async () => async () => {}), close: vi.fn(async () => {}) };
  const onEnd = vi.fn();
  await new SharedListener(() => connection, new VirtualClock()).listen('a', () => {}, onEnd);
  connection.listen.mock.lastCall![2](true);
  expect([onEnd.mock.calls, connection.close.mock.calls]).toEqual([[[true]], []]);
});

it('a connection keeps listening on a channel while one of its listeners remains', async () => {
  const { clients, listen } = setUp();
  const [stop] = await Promise.all([listen('jobs', 'a'), listen('jobs', 'b'), listen('sagas', 'c')]);
  await stop();
  expect(clients[0]!.statements).not.toContain('UNLISTEN "jobs"');
});
