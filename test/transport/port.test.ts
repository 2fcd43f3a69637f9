import { expect, it, vi } from 'vitest';
import { LocalChannel } from '../../src/transport/port.ts';

/** A channel with three connected peers. */
function open(): LocalChannel {
  return new LocalChannel(
    'c',
    { ordered: true, maxBytes: 100 },
    {
      id: 'self',
      isOpen: true,
      channels: { attach() {}, detach() {} },
      connectedPeers: () => ['a', 'b', 'c'],
      trySend: () => null,
      maxBytesTo: () => 100,
    },
  );
}

it('a peer listener that unsubscribes during its first event receives no more events', async () => {
  const peer = vi.fn();
  peer.mockImplementation(open().listen({ message() {}, peer }));
  await Promise.resolve();
  expect(peer.mock.calls).toEqual([['a', true]]);
});

it('a peer listener gets one event per peer after unsubscribing and immediately resubscribing', async () => {
  const port = open();
  const heard: string[] = [];
  const listener = { message() {}, peer: (id: string) => void heard.push(id) };
  port.listen(listener)();
  port.listen(listener);
  await Promise.resolve();
  expect(heard).toEqual(['a', 'b', 'c']);
});

it('a new listener is notified only once of a peer that connects as it subscribes', async () => {
  const port = open();
  const stop = port.listen({ message() {} });
  await Promise.resolve();
  stop();
  const heard: string[] = [];
  port.listen({ message() {}, peer: (id) => void heard.push(id) });
  port.notify('c', true);
  await Promise.resolve();
  expect(heard).toEqual(['a', 'b', 'c']);
});
