import { assert, assertEqual, described, type ConformanceCase } from './case.ts';
import type { TransportFixture, TransportSupports, TransportTest } from './transport-fixture.ts';

/**
 * Conformance cases for peers that connect and disconnect, and for closing a transport. `atA` records the messages
 * and peer events (up and down) at node `a`.
 */
export function lifetimeCases(test: TransportTest, supports: TransportSupports): ConformanceCase[] {
  return [
    test('closes more than once, and by await using', closesTwice),
    test('sends and delivers nothing once it is closed', isSilentAfterClose),
    described(
      '`setAddress(id, null)` removes an address, and is harmless for an unknown peer.',
      test('forgets an address when told null, whether it knew one or not', forgetsAddresses),
    ),
    ...(supports.notices
      ? [
          described(
            'Listeners get an event when a peer connects or disconnects.',
            test('tells listeners of peers that come and go', reportsPeerChanges),
          ),
          described(
            'A new listener gets an `up` event for each peer that is already connected.',
            test('tells those who listen late of the peers that are there', notifiesLateListeners),
          ),
          described(
            'A listener that stops at once gets none of its pending peer events.',
            test('tells nothing to who stopped listening before it was told', skipsStoppedListeners),
          ),
          test('tells its own listeners that peers are gone when it closes', reportsPeersDownOnClose),
          test('returns false for a peer that has gone', refusesDisconnectedPeers),
        ]
      : []),
    ...(supports.addresses ? [test('answers a peer whose address it was never told', repliesToUnknownPeers)] : []),
    ...(supports.reopens ? [test('lets a node come back under its id', reconnects)] : []),
  ];
}

async function closesTwice(fixture: TransportFixture): Promise<void> {
  const [a] = await fixture.openAll('a', 'b');
  const { address } = a.status();
  assert(typeof address === 'string' || address === null, 'an address, or null', address);
  if (fixture.supports.addresses) assert(address !== null, 'an address that peers can connect to');
  await Promise.all([a.close(), a.close()]);
  await a.close();
  await a[Symbol.asyncDispose]();
  assertEqual('the address of a closed transport', a.status().address, null);
  a.setAddress('b', null);
}

async function isSilentAfterClose(fixture: TransportFixture): Promise<void> {
  const [a, b, c] = await fixture.openAll('a', 'b', 'c');
  const atA = fixture.watch(a, 'c');
  const atB = fixture.watch(b, 'c');
  await fixture.deliver(b, 'c', atA, 'a', 'before');
  const flood = (): void => {
    for (let i = 0; i < 20; i++) b.channel('c').send('a', i);
  };
  flood();
  await fixture.close(a);
  const [messageCount, eventCount] = [atA.messages.length, atA.peerEvents.length];
  flood();
  assert(!a.channel('c').send('b', 'late'), 'send on a closed transport to return false');
  await fixture.roundTrips(b, c);
  assertEqual('the number of messages at the closed node', atA.messages.length, messageCount);
  assertEqual('the number of peer events at the closed node', atA.peerEvents.length, eventCount);
  assertEqual('the messages from the closed node', atB.messages, []);
}

async function forgetsAddresses(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  a.setAddress('nobody', null);
  a.setAddress('b', null);
  a.setAddress('b', null);
  a.setAddress('a', a.status().address); // setting its own address has no effect
  fixture.shareAddress(a, b);
  await fixture.settle();
  const atB = fixture.watch(b, 'c');
  await fixture.deliver(a, 'c', atB, 'b', 'still here');
  a.setAddress('b', null);
  const peer = a.status().peers.find(({ id }) => id === 'b');
  assertEqual('the address of a peer after setAddress(id, null)', peer?.address ?? null, null);
}

async function reportsPeerChanges(fixture: TransportFixture): Promise<void> {
  const a = await fixture.open('a');
  const atA = fixture.watch(a, 'c');
  await fixture.open('b');
  await atA.untilPeerEvent('b up');
  const c = await fixture.open('c');
  await atA.untilPeerEvent('c up');
  await fixture.close(c);
  await atA.untilPeerEvent('c down');
  assertEqual('the peer events', atA.peerEvents, ['b up', 'c up', 'c down']);
}

async function notifiesLateListeners(fixture: TransportFixture): Promise<void> {
  const [a] = await fixture.openAll('a', 'b', 'c');
  const late = fixture.watch(a, 'late');
  await late.untilPeerEvent('b up');
  await late.untilPeerEvent('c up');
  assertEqual('the peer events', [...late.peerEvents].sort(), ['b up', 'c up']);
}

async function skipsStoppedListeners(fixture: TransportFixture): Promise<void> {
  const [a] = await fixture.openAll('a', 'b');
  const first = fixture.watch(a, 'c');
  first.stop();
  const second = fixture.watch(a, 'c');
  await second.untilPeerEvent('b up');
  assertEqual('the peer events of the stopped listener', first.peerEvents, []);
  assertEqual('the peer events of the second listener', second.peerEvents, ['b up']);
}

async function reportsPeersDownOnClose(fixture: TransportFixture): Promise<void> {
  const [a] = await fixture.openAll('a', 'b');
  const atA = fixture.watch(a, 'c');
  await atA.untilPeerEvent('b up');
  await fixture.close(a);
  assertEqual('the peer events once close has resolved', atA.peerEvents, ['b up', 'b down']);
}

async function refusesDisconnectedPeers(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atA = fixture.watch(a, 'c');
  await fixture.close(b);
  await atA.untilPeerEvent('b down');
  assert(!a.channel('c').send('b', 1), 'send() to return false for a disconnected peer');
  const connected = a.status().peers.some(({ id, connected }) => id === 'b' && connected);
  assert(!connected, 'a closed peer to be reported as disconnected', a.status().peers);
}

async function repliesToUnknownPeers(fixture: TransportFixture): Promise<void> {
  const [a, b] = [await fixture.openAlone('a'), await fixture.openAlone('b')];
  const atA = fixture.watch(a, 'c');
  fixture.watch(b, 'c', (from) => b.channel('c').send(from, 'reply'));
  fixture.shareAddress(a, b);
  await fixture.settle();
  await fixture.until(
    atA,
    'a reply',
    () => atA.messages.length > 0,
    () => a.channel('c').send('b', 'request'),
  );
  assertEqual('the reply', atA.messages[0], { from: 'b', message: 'reply' });
}

async function reconnects(fixture: TransportFixture): Promise<void> {
  const [a, b] = await fixture.openAll('a', 'b');
  const atA = fixture.watch(a, 'c');
  if (fixture.supports.notices) await atA.untilPeerEvent('b up');
  await fixture.close(b);
  const reopened = await fixture.open('b');
  const atReopened = fixture.watch(reopened, 'c');
  const expectedEvents = ['b up', 'b down', 'b up'];
  if (fixture.supports.notices)
    await atA.until('the peer events of the restart', () => atA.peerEvents.length >= expectedEvents.length);
  await fixture.deliver(a, 'c', atReopened, 'b', 'welcome back');
  await fixture.deliver(reopened, 'c', atA, 'a', 'thank you');
  if (fixture.supports.notices) assertEqual('the peer events', atA.peerEvents, expectedEvents);
}
