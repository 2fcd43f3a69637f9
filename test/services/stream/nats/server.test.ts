import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Server } from '../../../../src/services/stream/nats/server.ts';

const RANGE = { from: 11, count: 3, subject: 'key' };

/** Creates a `Server` whose mock consumer delivers one message per reply subject. */
function open(replies: readonly string[]) {
  const clock = new VirtualClock();
  const consumers = { add: vi.fn(async () => ({ name: 'c', num_pending: 9 })), delete: vi.fn(async () => {}) };
  const unsubscribe = vi.fn();
  const subscribe = vi.fn((_inbox: string, _options: { callback(error: null, message: object): void }) => ({
    unsubscribe,
  }));
  const publish = () => replies.forEach((reply) => subscribe.mock.lastCall![1].callback(null, { reply }));
  const jetStream = { connection: { subscribe, publish }, manager: { consumers, getOptions: () => ({}) } };
  const run = (_signal: unknown, _outcome: string, action: (jetStream: object) => unknown) => action(jetStream);
  const server = new Server(
    { link: { run }, createInbox: () => 'inbox' } as never,
    { clock, callTimeoutMs: 5000 } as never,
  );
  return {
    clock,
    consumers,
    unsubscribe,
    pull: async () => (await Promise.all([server.pull(undefined, 's', RANGE), clock.run(3000)]))[0],
  };
}

const replyOf = (number: number, account = '') => `$JS.ACK.${account}s.c.1.${10 + number}.${number}.77000123.0`;

it.each(['', 'domain.account.'])(
  'parses sequences and times from reply subjects with account prefix "%s"',
  async (account) => {
    const { pull } = open([1, 2, 3].map((number) => replyOf(number, account)));
    expect(await pull()).toMatchObject([11, 12, 13].map((sequence) => ({ sequence, time: 77 })));
  },
);

it('a page ends before a message that was lost', async () => {
  expect(await open([replyOf(1), replyOf(3), replyOf(4)]).pull()).toMatchObject([{ sequence: 11 }]);
});

it("a page read creates the consumer with the range's start sequence and subject filter", async () => {
  const { consumers, pull } = open(['']);
  await pull();
  expect(consumers.add).toHaveBeenCalledWith(
    's',
    expect.objectContaining({ opt_start_seq: 11, filter_subject: 'key' }),
  );
});

it('a page read deletes an unresponsive consumer, and backs off before creating another', async () => {
  const { clock, consumers, unsubscribe, pull } = open([]);
  expect([await pull(), await pull()]).toEqual([[], []]);
  expect(consumers.delete.mock.calls).toEqual([['s', 'c']]);
  expect(unsubscribe).toHaveBeenCalledOnce();
  await clock.run(10_000);
  await pull();
  expect(consumers.add).toHaveBeenCalledTimes(2);
});

it.each([0, 2])('a page read does not wait for more than the %i messages that are pending', async (count) => {
  const { consumers, pull } = open([replyOf(1), replyOf(2)].slice(0, count));
  consumers.add.mockResolvedValue({ name: 'c', num_pending: count });
  expect([await pull(), await pull()]).toMatchObject([{ length: count }, { length: count }]);
  expect(consumers.delete).toHaveBeenCalledTimes(2);
});

it('a page read succeeds even if its JetStream consumer cannot be deleted', async () => {
  const { consumers, pull } = open([replyOf(1), '']);
  consumers.delete.mockRejectedValue(new Error('refused'));
  expect(await pull()).toHaveLength(1);
});

it("the NATS engine uses the connection's max_payload as its payload limit", () => {
  const link = { connection: { info: { max_payload: 700 } } };
  expect(new Server(link as never, { clock: new VirtualClock() } as never).maxPayloadBytes).toBe(700);
});

it('closing the NATS client closes its connection and rejects later requests', async () => {
  const link = { close: vi.fn(), run: vi.fn() };
  const server = new Server({ link } as never, { clock: new VirtualClock(), callTimeoutMs: 5000 } as never);
  await server.close();
  expect(link.close).toHaveBeenCalledOnce();
  await expect(server.run(undefined, 'failed', vi.fn())).rejects.toMatchObject({ code: 'closed' });
});

it('a page read drops the earlier messages that a lagging replica delivers', async () => {
  const replies = [1, 2, 3].map((number) => `$JS.ACK.s.c.1.${8 + number}.${number}.77000123.0`);
  expect(await open(replies).pull()).toMatchObject([{ sequence: 11 }]);
});
