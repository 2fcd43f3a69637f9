/**
 * Conformance cases for a transport's message delivery. The nodes are `a`, `b` and `c`, and `atB` records the messages
 * that arrive at `b`.
 */
import type { NodeId } from '../../../core/node-id.ts';
import type { Transport } from '../../../core/transport.ts';
import { ConformanceError, assert, assertEqual, throws, described, type ConformanceCase } from './case.ts';
import type { ChannelRecorder } from './channel-recorder.ts';
import type { TransportFixture, TransportSupports, TransportTest } from './transport-fixture.ts';
import { UNENCODABLE_VALUES, messageValues } from './values.ts';

/** The total number of messages in the ordering case. */
const MESSAGE_COUNT = 5000;
/** How many messages the ordering case sends at once. */
const BURST_SIZE = 100;

/**
 * Returns the cases that apply to a transport. `supports.copies` means that a received message shares no memory with
 * the sent one.
 */
export function deliveryCases(test: TransportTest, supports: TransportSupports): ConformanceCase[] {
  return [
    test('carries messages both ways and names the sender', deliversBothWays),
    test('carries messages between three nodes, each to the one that it is for', deliversAmongThreeNodes),
    test('carries every kind of value', deliversEveryValueType),
    test('never calls a listener inside send or listen', neverReenters),
    test('keeps channels apart', isolatesChannels),
    described(
      'Received bytes are not overwritten by later messages.',
      test('keeps bytes that have arrived as they are while others arrive', keepsReceivedBytes),
    ),
    described(
      '`channel(name)` always returns the same object, whose `supports` describes the transport.',
      test('has one channel of a name, which says what it supports', reusesChannels),
    ),
    ...(supports.ordered ? [test('keeps the order of thousands of messages', keepsOrder)] : []),
    ...(supports.loss ? [] : [test('loses none of the messages that it took', losesNoMessages)]),
    ...(supports.copies ? [test('hands out copies of what was sent', deliversCopies)] : []),
    ...(supports.checksValues ? [test('refuses values that messages must not hold', rejectsUnencodable)] : []),
  ];
}

async function deliversBothWays(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c', (from) => b.channel('c').send(from, 'reply'));
  const atA = fixture.watch(a, 'c');
  await fixture.until(
    atA,
    'a reply',
    () => atA.messages.length > 0,
    () => a.channel('c').send('b', 'request'),
  );
  assertEqual('the message at the receiver', atB.messages[0], { from: 'a', message: 'request' });
  assertEqual('the reply at the sender', atA.messages[0], { from: 'b', message: 'reply' });
  if (fixture.isExactlyOnce) assert(a.channel('c').send('b', 1), 'send to a connected peer to return true');
}

async function deliversAmongThreeNodes(fixture: TransportFixture): Promise<void> {
  const transports = await fixture.openAll('a', 'b', 'c');
  const watches = new Map(transports.map((transport) => [transport.id, fixture.watch(transport, 'c')]));
  for (const from of transports) {
    for (const [to, watch] of watches) {
      if (to !== from.id) await fixture.deliver(from, 'c', watch, to, `${from.id} to ${to}`);
    }
  }
  for (const [id, watch] of watches) {
    for (const { from, message } of watch.messages) assertEqual(`a message at ${id}`, message, `${from} to ${id}`);
  }
}

async function deliversEveryValueType(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  for (const [number, value] of messageValues(a.channel('c0').supports.maxBytes).entries()) {
    const channel = `c${number}`;
    const atB = fixture.watch(b, channel);
    await fixture.until(
      atB,
      'the message',
      () => atB.messages.length > 0,
      () => a.channel(channel).send('b', value),
    );
    assertEqual('the value that arrived', atB.contents[0], value);
    atB.stop();
  }
}

async function neverReenters(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  let activeCall = '';
  let reenteredCall = '';
  const within = <T>(callName: string, call: () => T): T => {
    activeCall = callName;
    const result = call();
    activeCall = '';
    return result;
  };
  const onEvent = (): void => {
    reenteredCall ||= activeCall;
  };
  within('listen', () => b.channel('c').listen({ message: onEvent, peer: onEvent }));
  const atA = fixture.watch(a, 'c', onEvent);
  for (let i = 0; i < 10; i++) within('send', () => a.channel('c').send('b', i));
  await fixture.until(
    atA,
    'a message',
    () => atA.messages.length > 0,
    () => within('send', () => b.channel('c').send('a', 'x')),
  );
  if (reenteredCall !== '')
    throw new ConformanceError(`expected no call of a listener inside ${reenteredCall}; saw one`);
}

async function isolatesChannels(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const one = fixture.watch(b, 'one');
  const two = fixture.watch(b, 'two');
  await fixture.deliver(a, 'one', one, 'b', 1);
  await fixture.deliver(a, 'two', two, 'b', 2);
  await fixture.deliver(a, 'one', one, 'b', 3);
  fixture.assertMessages('channel "one"', one, [1, 3]);
  fixture.assertMessages('channel "two"', two, [2]);
}

/** Detects a receiver that returns views of a buffer that it later reuses. */
async function keepsReceivedBytes(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  const size = Math.min(3000, a.channel('c').supports.maxBytes - 64);
  const sent = Array.from({ length: 50 }, (_, i) => ({ number: i, bytes: new Uint8Array(size).fill(i) }));
  for (const message of sent) await fixture.deliver(a, 'c', atB, 'b', message);
  fixture.assertMessages('the messages at the end', atB, sent);
}

async function reusesChannels(fixture: TransportFixture): Promise<void> {
  const a = await fixture.open('a');
  const channel = a.channel('one');
  assert(a.id === 'a', 'the id that the transport was opened with', a.id);
  assert(channel.name === 'one', 'the requested channel name', channel.name);
  assert(a.channel('one') === channel, 'the same channel for the same name');
  assert(a.channel('two') !== channel, 'another channel for another name');
  assertEqual('supports.ordered of a channel', channel.supports.ordered, fixture.supports.ordered);
  assert(channel.supports.maxBytes > 0, 'supports.maxBytes above 0', channel.supports.maxBytes);
}

async function keepsOrder(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  for (let sent = 0; sent < MESSAGE_COUNT;) {
    let lastAccepted = -1; // a full queue may refuse some: only the order counts here
    for (let i = 0; i < BURST_SIZE; i++, sent++) if (a.channel('c').send('b', sent)) lastAccepted = sent;
    const arrived = (): boolean => lastAccepted >= 0 && (atB.contents.at(-1) as number) >= lastAccepted;
    await fixture.until(atB, `message ${lastAccepted}`, arrived, () => {
      if (lastAccepted >= 0 && fixture.isExactlyOnce) return true;
      const isAccepted = a.channel('c').send('b', sent);
      // If the whole burst was dropped, wait for the first extra message that `send` accepts. Do not raise the target
      // after that: with constant resending, the newest message might always be in flight.
      if (isAccepted && lastAccepted < 0) lastAccepted = sent;
      sent++;
      return isAccepted;
    });
  }
  let last = -1;
  for (const message of atB.contents as number[]) {
    const inOrder = fixture.supports.duplicates ? message >= last : message > last;
    if (!inOrder) throw new ConformanceError(`expected messages in the order of sending; saw ${message} after ${last}`);
    last = message;
  }
}

async function losesNoMessages(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atA = fixture.watch(a, 'c');
  const atB = fixture.watch(b, 'c');
  const burst = (from: Transport, to: NodeId): number[] =>
    Array.from({ length: 100 }, (_, i) => i).filter((i) => from.channel('c').send(to, i));
  const [sentToB, sentToA] = [burst(a, 'b'), burst(b, 'a')];
  const distinct = (watch: ChannelRecorder): number => new Set(watch.contents).size;
  await atB.until(`all ${sentToB.length} messages`, () => distinct(atB) >= sentToB.length);
  await atA.until(`all ${sentToA.length} messages`, () => distinct(atA) >= sentToA.length);
  fixture.assertMessages('messages from a to b', atB, sentToB);
  fixture.assertMessages('messages from b to a', atA, sentToA);
}

async function deliversCopies(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  const inner = { list: [1, 2], bytes: Uint8Array.of(1, 2, 3) };
  const message = { inner };
  const expected = structuredClone(message);
  await fixture.deliver(a, 'c', atB, 'b', message);
  const seen = atB.contents[0] as typeof message;
  assert(seen !== message && seen.inner !== inner, 'the receiver to get a copy');
  inner.list.push(3);
  inner.bytes[0] = 9;
  assertEqual('the received message, after the sender mutated the original', seen, expected);
  seen.inner.bytes[1] = 8;
  assertEqual('the original message, after the receiver mutated its copy', inner.bytes, Uint8Array.of(9, 2, 3));
}

async function rejectsUnencodable(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  for (const value of UNENCODABLE_VALUES) {
    throws('sending an unencodable value', 'not-encodable', () => a.channel('c').send('b', value));
  }
  await fixture.deliver(a, 'c', atB, 'b', 'valid');
  fixture.assertMessages('the received messages', atB, ['valid']);
}
