/**
 * Conformance cases for a transport's limits, dropped messages and counters. `atB` records the messages that arrive at
 * node `b`.
 */
import { trySend, type PeerStatus, type Transport } from '../../../core/transport.ts';
import { assert, assertEqual, throws, described, type ConformanceCase } from './case.ts';
import type { TransportFixture, TransportSupports, TransportTest } from './transport-fixture.ts';

const QUEUED_MESSAGE_BYTES = 64 * 1024;

/** The largest message tested. Larger messages would use too much memory. */
const MAX_TESTED_BYTES = 64 * 1024 * 1024;

/** The maximum encoding overhead of a message, in bytes. */
const MAX_OVERHEAD_BYTES = 64;

export function limitCases(test: TransportTest, supports: TransportSupports): ConformanceCase[] {
  return [
    described(
      'A channel allows one listener at a time.',
      test('has one listener a channel, and another one when that has stopped', allowsOneListener),
    ),
    described(
      'A message on a channel without a listener is dropped and counted.',
      test('drops what nobody listens to, and counts it', dropsWithoutListener),
    ),
    described(
      '`send` returns `false` for an unknown peer, and never throws.',
      test('returns false for peers that nobody knows, and never throws', refusesUnknownPeers),
    ),
    described(
      'Messages up to `supports.maxBytes` arrive. Larger ones are dropped and counted.',
      test('carries a message as large as it says, and drops and counts a larger one', dropsOversized),
    ),
    described(
      'The optional methods `trySend` and `maxBytesTo` report the reason for a drop, and the size limit.',
      test('says why it drops a message, and how large one may be, where it says so at all', reportsDropReasons),
    ),
    test('counts messages by peer', countsByPeer),
    described('`setAddress` rejects an invalid node id.', test('refuses what is no node id', rejectsInvalidIds)),
    ...(supports.queuedMessages === null
      ? []
      : [test('bounds the queue of a peer, and counts what it drops', boundsQueue)]),
  ];
}

async function allowsOneListener(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const first = fixture.watch(b, 'c');
  throws('a second listener', 'channel-in-use', () => fixture.watch(b, 'c'));
  await fixture.deliver(a, 'c', first, 'b', 1);
  first.stop();
  const second = fixture.watch(b, 'c');
  first.stop(); // must not stop the second listener
  await fixture.deliver(a, 'c', second, 'b', 2);
  fixture.assertMessages('the messages of the first listener', first, [1]);
  const isLate = !fixture.isExactlyOnce && second.contents.includes(1); // a duplicate may have been in flight
  fixture.assertMessages('the messages of the second listener', second, isLate ? [1, 2] : [2]);
}

async function dropsWithoutListener(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const before = refusedCount(b);
  b.channel('silent');
  const stopped = fixture.watch(b, 'stopped');
  stopped.stop();
  const atB = fixture.watch(b, 'c');
  for (const channel of ['silent', 'unknown', 'stopped']) a.channel(channel).send('b', 1);
  await fixture.deliver(a, 'c', atB, 'b', 'last');
  if (fixture.supports.ordered && fixture.isExactlyOnce)
    assertEqual('the number of refused messages', refusedCount(b) - before, 3);
  assertEqual('the messages of a stopped listener', stopped.messages, []);
  const late = fixture.watch(b, 'silent');
  await fixture.roundTrips(a, b);
  if (fixture.supports.ordered) assertEqual('the messages of a listener that was added too late', late.messages, []);
}

async function refusesUnknownPeers(fixture: TransportFixture): Promise<void> {
  const a = await fixture.open('a');
  assert(!a.channel('c').send('nobody', 1), 'send() to return false for an unknown peer');
  a.setAddress('nobody', null);
  assert(!a.channel('c').send('nobody', 1), 'send() to return false for a peer without an address');
}

async function dropsOversized(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  const { maxBytes } = a.channel('c').supports;
  const size = Math.min(maxBytes, 1024 * 1024) - MAX_OVERHEAD_BYTES;
  await fixture.deliver(a, 'c', atB, 'b', new Uint8Array(size).fill(1));
  if (maxBytes > MAX_TESTED_BYTES) return;
  const before = peerStatus(a, 'b').dropped;
  assert(!a.channel('c').send('b', new Uint8Array(maxBytes + 1)), 'send() to return false above supports.maxBytes');
  assertEqual('the number of dropped messages', peerStatus(a, 'b').dropped - before, 1);
  await fixture.deliver(a, 'c', atB, 'b', 'small');
  assert(
    atB.contents.every((content) => content === 'small' || (content as Uint8Array).length === size),
    'no part of the oversized message to arrive',
  );
}

async function reportsDropReasons(fixture: TransportFixture): Promise<void> {
  const [a] = await fixture.openAll('a', 'b');
  const channel = a.channel('c');
  const { maxBytes } = channel.supports;
  if (channel.maxBytesTo !== undefined) {
    const toB = channel.maxBytesTo('b');
    assert(
      toB !== undefined && toB > 0 && toB <= maxBytes,
      `maxBytesTo of a connected peer from 1 to ${maxBytes}`,
      toB,
    );
    assertEqual('maxBytesTo of an unknown peer', channel.maxBytesTo('nobody'), undefined);
  }
  if (channel.trySend === undefined) return;
  assertEqual('trySend to a connected peer', channel.trySend('b', 1), null);
  assertEqual('trySend to an unknown peer', channel.trySend('nobody', 1), 'unreachable');
  if (maxBytes <= MAX_TESTED_BYTES) {
    const tooLarge = new Uint8Array(maxBytes + 1);
    assertEqual('trySend of more than supports.maxBytes', channel.trySend('b', tooLarge), 'too-large');
  }
  await fixture.close(a);
  assertEqual('trySend on a closed transport', channel.trySend('b', 1), 'closed');
}

async function countsByPeer(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b', 'c');
  const atB = fixture.watch(b, 'c');
  const [senderBefore, receiverBefore] = [peerStatus(a, 'b'), peerStatus(b, 'a')];
  for (let i = 0; i < 3; i++) await fixture.deliver(a, 'c', atB, 'b', i);
  const [senderAfter, receiverAfter] = [peerStatus(a, 'b'), peerStatus(b, 'a')];
  assert(senderAfter.sent - senderBefore.sent >= 3, 'three more messages sent', senderAfter);
  assert(receiverAfter.received - receiverBefore.received >= 3, 'three more messages received', receiverAfter);
  if (fixture.isExactlyOnce) assertEqual('the growth of the counter `sent`', senderAfter.sent - senderBefore.sent, 3);
  if (fixture.isExactlyOnce)
    assertEqual('the growth of the counter `received`', receiverAfter.received - receiverBefore.received, 3);
  assertEqual('the growth of the counter `dropped`', senderAfter.dropped - senderBefore.dropped, 0);
  assertEqual('whether the peers are connected', [senderAfter.connected, receiverAfter.connected], [true, true]);
  const ids = a.status().peers.map(({ id }) => id);
  assertEqual('the peers of a', ids.sort(), ['b', 'c']);
}

async function rejectsInvalidIds(fixture: TransportFixture): Promise<void> {
  const a = await fixture.open('a');
  for (const id of ['', 'with space', 'x'.repeat(129)]) {
    throws('setAddress with an invalid node id', 'invalid-option', () => a.setAddress(id, null));
  }
}

async function boundsQueue(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atB = fixture.watch(b, 'c');
  const before = peerStatus(a, 'b').dropped;
  const attempts = fixture.supports.queuedMessages! + 1;
  const accepted: number[] = [];
  for (let i = 0; i < attempts; i++) {
    const bytes = new Uint8Array(QUEUED_MESSAGE_BYTES).fill(i & 0xff);
    if (a.channel('c').send('b', { number: i, bytes })) accepted.push(i);
  }
  assert(accepted.length > 0, 'some messages to be accepted');
  assert(accepted.length < attempts, `at most ${attempts - 1} messages to be accepted at once`, accepted.length);
  assertEqual('the number of dropped messages', peerStatus(a, 'b').dropped - before, attempts - accepted.length);
  const reason = trySend(a.channel('c'), 'b', { number: attempts, bytes: new Uint8Array(QUEUED_MESSAGE_BYTES) });
  assert(reason === 'queue-full' || reason === 'dropped', 'trySend to return queue-full for a full queue', reason);
  const { queuedBytes } = peerStatus(a, 'b');
  assert(queuedBytes >= 0 && Number.isFinite(queuedBytes), 'queuedBytes to be a number of bytes', queuedBytes);
  if (fixture.isExactlyOnce) await atB.count(accepted.length);
  await fixture.deliver(a, 'c', atB, 'b', 'again');
  const numbers = atB.contents
    .filter((content) => content !== 'again')
    .map((content) => (content as { number: number }).number);
  assert(
    numbers.every((number) => accepted.includes(number)),
    'only accepted messages to arrive',
    numbers,
  );
}

/** How many messages and connections were refused, for whatever reason. */
function refusedCount(transport: Transport): number {
  return Object.values(transport.status().refused).reduce((sum, count) => sum + count, 0);
}

function peerStatus(transport: Transport, id: string): PeerStatus {
  const peer = transport.status().peers.find((status) => status.id === id);
  assert(peer !== undefined, `status().peers to have ${id}`, transport.status().peers);
  return peer;
}
