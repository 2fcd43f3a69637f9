import { expect, it, onTestFinished, vi } from 'vitest';
import type { ChannelListener } from '../../../src/core/transport.ts';
import { PositionedBody, withPositions } from '../../../src/host/forwarding/forwarding-channel.ts';
import { Forwarding, type ForwardingHost } from '../../../src/host/forwarding/forwarding.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const command = Uint8Array.of(1);
const nextTask = () => new Promise(setImmediate);

function recordingChannel() {
  const sent: unknown[] = [];
  const listeners: ChannelListener[] = [];
  const channel = {
    name: 'forward',
    supports: { ordered: true, maxBytes: 1000 },
    send: (_to: string, message: unknown) => sent.push(message) > 0,
    listen: (listener: ChannelListener) => (listeners.push(listener), () => {}),
  };
  return { channel, sent, listeners };
}

/** A server that first led term 2. It appends at index 7 of term 3, and answers once `gate` resolves. */
function server() {
  const { channel, sent, listeners } = recordingChannel();
  const gate = Promise.withResolvers<void>();
  const host: ForwardingHost = {
    propose: (_command, _options, onAppended) => (onAppended?.(7, 3), gate.promise.then(() => 'result')),
    drained: () => gate.promise,
  };
  const transport = { channel: () => channel };
  const options = { transport, group: 'raft', clock: new VirtualClock(), callTimeoutMs: 1000, onError() {} };
  const forwarding = new Forwarding(options as never, { refused() {}, drained() {} } as never, host);
  onTestFinished(() => forwarding.close());
  forwarding.duplicates.leads(2);
  let id = 0;
  async function receive(fields: object, count = 1): Promise<void> {
    for (let i = 0; i < count; i++) listeners[0]!.message('b', { type: 'request', run: 1, id: ++id, ...fields });
    await nextTask();
  }
  return { forwarding, host, gate, sent, receive };
}

it('a leader answers a forwarded proposal with a receipt, and with its result once it is applied', async () => {
  const { gate, sent, receive } = server();
  await receive({ body: command, term: 2, index: 5 });
  gate.resolve();
  await nextTask();
  expect(sent).toMatchObject([{ answers: [[1, 5, 3, 7]] }, { answers: [[1, 1, 3, 7, { result: 'result' }]] }]);
});

it.each([
  ['is not bytes', { body: 'text', term: 2 }, 'malformed'],
  ['has no term', { body: command }, 'malformed'],
  ['was sent before its first term', { body: command, term: 1 }, 'proposal-lost'],
])('a leader refuses a proposal that %s', async (_, fields, code) => {
  const { sent, receive } = server();
  await receive({ ...fields, index: 0 });
  expect(JSON.stringify(sent)).toContain(`"${code}"`);
});

it('a leader holds at most 4,096 long polls from followers that wait for capacity', async () => {
  const { host, gate, sent, receive } = server();
  await receive({ body: null }, 4097);
  expect(sent).toMatchObject([{ id: 4097 }]);
  gate.resolve();
  await nextTask();
  host.drained = () => Promise.withResolvers<void>().promise;
  await receive({ body: null }, 4097);
  expect(sent).toHaveLength(4098);
});

it('a follower forwards more proposals at a time than the default limit on pending requests', () => {
  const { forwarding, sent } = server();
  for (let i = 0; i < 4097; i++) forwarding.propose('a', new PositionedBody(command, 2, i)).catch(() => {});
  expect(sent).toHaveLength(4097);
});

it.each(['send', 'trySend'] as const)('`%s` sends a log position in fields beside the body', (send) => {
  const { channel, sent } = recordingChannel();
  for (const body of [new PositionedBody('x', 2, 0), 'y']) withPositions(channel)[send]!('a', { id: 1, body });
  expect(sent).toStrictEqual([
    { id: 1, body: 'x', term: 2, index: 0 },
    { id: 1, body: 'y' },
  ]);
});

it('a message without a valid term and index is delivered unchanged', () => {
  const { channel, listeners } = recordingChannel();
  const message = vi.fn();
  withPositions(channel).listen({ message });
  const messages = [null, { term: 1 }, { index: 1 }, { term: -1, index: 1 }];
  for (const each of messages) listeners[0]!.message('a', each);
  expect(message.mock.calls).toEqual(messages.map((each) => ['a', each]));
});

it('`withPositions` passes through the size limits and peer events of the wrapped channel', () => {
  const { channel, listeners } = recordingChannel();
  const limits = [channel, { ...channel, maxBytesTo: () => 5 }].map((each) => withPositions(each).maxBytesTo!('a'));
  expect(limits).toEqual([undefined, 5]);
  const peer = vi.fn();
  withPositions(channel).listen({ message() {}, peer });
  listeners[0]!.peer?.('a', false);
  expect(peer).toHaveBeenCalledWith('a', false);
});
