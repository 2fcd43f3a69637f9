import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { RouteAddresses } from '../../../src/host/sessions/route-addresses.ts';

/** Fakes a transport that accepts only WebSocket addresses, and is not connected to `a`. */
function start(given: string | null) {
  const clock = new VirtualClock();
  const peer = { id: 'a', address: given, connected: false };
  const setAddress = (_: string, address: string): void => {
    if (!address.startsWith('ws:')) throw new Error('not a WebSocket address');
    peer.address = address;
  };
  return {
    clock,
    peer,
    addresses: new RouteAddresses({ setAddress, status: () => ({ peers: [peer] }) } as never, clock),
  };
}

it('`learn()` throws on an invalid address only if the member has no configured address', async () => {
  const { clock, peer, addresses } = start('ws://given');
  addresses.learn('a', 'told:4000');
  await clock.run(5000);
  addresses.markUnreachable('a');
  expect(peer.address).toBe('ws://given');
  expect(() => start(null).addresses.learn('a', 'told:4000')).toThrow('not a WebSocket address');
});

it.each([null, 'ws://given'])(
  'a learned address is set again after the transport forgets it (configured address: %s)',
  (given) => {
    const { peer, addresses } = start(given);
    addresses.learn('a', 'ws://told');
    peer.address = null;
    addresses.learn('a', 'ws://told');
    expect(peer.address).toBe('ws://told');
  },
);
