import { expect, it } from 'vitest';
import type { Channel, ChannelListener } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Forwarding } from '../../../src/replication/consensus/leader-log/forwarding.ts';
import { BlockedCallers } from '../../../src/replication/consensus/leader-log/node/blocked-callers.ts';
import type { ResolvedNodeOptions } from '../../../src/replication/consensus/leader-log/node/options.ts';

it('a leader deduplicates the last 16,384 forwarded proposals, and eventually evicts older ids', () => {
  let listener: ChannelListener;
  const channel: Channel = {
    name: 'raft/forward',
    supports: { ordered: true, maxBytes: 1000 },
    send: () => true,
    listen: (given) => {
      listener = given;
      return () => {};
    },
  };
  const clock = new VirtualClock();
  const options = { transport: { channel: () => channel }, group: 'raft', clock, callTimeoutMs: 1000 };
  const proposed: number[] = [];
  const held = new BlockedCallers({ clock, isFull: () => false, drained: () => {} });
  new Forwarding(options as unknown as ResolvedNodeOptions<unknown>, held, {
    propose: ([byte]) => proposed.push(byte!) as unknown as Promise<unknown>,
    drained: () => Promise.resolve(),
  });
  const receive = (id: number, byte: number): void => {
    listener.message('b', { type: 'request', run: 1, id, body: Uint8Array.of(byte) });
  };
  for (let id = 1; id <= 16_384; id++) receive(id, 0);
  receive(16_385, 0);
  receive(1, 7);
  expect(proposed.includes(7)).toBe(false);
  for (let id = 16_386; id <= 3 * 16_384; id++) receive(id, 0);
  receive(1, 7);
  expect(proposed.includes(7)).toBe(true);
});
