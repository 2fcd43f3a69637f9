import { describe, expect, it } from 'vitest';
import type { PeerProblem, Transport } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { RouteAddresses } from '../../../src/host/sessions/route-addresses.ts';

/** Fakes a transport with one peer, `a`, which may have a configured address. */
function start(address: string | null) {
  const clock = new VirtualClock();
  const peer = { id: 'a', address, connected: true, problem: undefined as PeerProblem | undefined };
  const setAddress = (_: string, to: string): void => void Object.assign(peer, { address: to, problem: undefined });
  const transport = { status: () => ({ peers: [peer] }), setAddress } as unknown as Transport;
  const addresses = new RouteAddresses(transport, clock);
  /** The dial fails, and after a while the route notices. */
  const failDial = async (ms = 250): Promise<string | null> => {
    Object.assign(peer, { connected: false, problem: { message: `nothing listens at ${peer.address}` } });
    await clock.run(ms);
    addresses.markUnreachable('a');
    return peer.address;
  };
  return { clock, peer, addresses, failDial };
}

describe('RouteAddresses', () => {
  it('keeps the configured address while it is connected or being dialled', () => {
    for (const connected of [true, false]) {
      const { peer, addresses } = start('given');
      peer.connected = connected;
      addresses.learn('a', 'logged');
      addresses.markUnreachable('a');
      expect(peer.address).toBe('given');
    }
  });

  it('alternates between the configured and learned addresses, at least 250 ms apart', async () => {
    const { addresses, failDial } = start('given');
    addresses.learn('a', 'logged');
    expect([await failDial(), await failDial(249), await failDial(1)]).toEqual(['logged', 'logged', 'given']);
  });

  it('switches address after 5 s if the transport reports no dial failure', async () => {
    const { clock, peer, addresses, failDial } = start('given');
    addresses.learn('a', 'logged');
    await failDial();
    await clock.run(4999);
    addresses.markUnreachable('a');
    expect(peer.address).toBe('logged');
    await clock.run(1);
    addresses.markUnreachable('a');
    expect(peer.address).toBe('given');
  });

  it('uses the latest learned address until the user configures an address', async () => {
    const { peer, addresses, failDial } = start(null);
    addresses.learn('a', 'first');
    addresses.learn('a', 'second');
    expect(await failDial()).toBe('second');
    peer.address = 'given';
    addresses.learn('a', 'third');
    expect([peer.address, await failDial(), await failDial()]).toEqual(['given', 'third', 'given']);
  });

  it("reports the configured address's problem even while trying the learned address", async () => {
    const { peer, addresses, failDial } = start('given');
    addresses.learn('a', 'logged');
    await failDial();
    await failDial(0);
    expect(addresses.problemsOf(peer as never).map(({ message }) => message)).toEqual([
      'nothing listens at given',
      'nothing listens at logged',
    ]);
  });
});
