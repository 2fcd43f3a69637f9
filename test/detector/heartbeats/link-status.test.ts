import { describe, expect, it, vi } from 'vitest';
import type { Channel, Transport } from '../../../src/core/transport.ts';
import { HeartbeatLink } from '../../../src/detector/heartbeats/link.ts';

describe('the heartbeat link', () => {
  it.each([{}, { supports: { ordered: false } }])('sets `isOrdered` to false for the channel %j', (channel) => {
    expect(new HeartbeatLink(channel as Channel, {}).isOrdered).toBe(false);
  });

  it("reads the transport's status once for all peers, and refreshes it after a short time", () => {
    const peers = Array.from({ length: 100 }, (_, received) => ({ id: `peer-${received}`, received }));
    const status = vi.fn(() => ({ peers }));
    const link = new HeartbeatLink({} as Channel, { status } as unknown as Transport);
    for (const now of [0, 50]) for (const { id, received } of peers) expect(link.receivedFrom(id, now)).toBe(received);
    expect(status).toHaveBeenCalledTimes(2);
  });
});
