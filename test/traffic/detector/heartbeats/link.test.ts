import { describe, expect, it } from 'vitest';
import { Heartbeats, parseMessage } from '../../../../src/entries/detector/heartbeats.js';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.js';
import { gpidOf } from './any-message.js';

describe('the heartbeat link', () => {
  it('sends nothing on closing that a monitor of 0.4.0 would take for a heartbeat', async () => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, latencyMs: 1 });
    const types: unknown[] = [];
    const channel = network.transport('a').channel('heartbeats');
    channel.listen({ message: (_from, message) => void types.push(parseMessage(message)?.type) });
    const sender = new Heartbeats({ gpid: gpidOf(2, 1), transport: network.transport('b'), clock });
    sender.beatTo('a');
    await clock.run(10);
    expect(types.splice(0)).toContain('beat');
    await sender.close();
    await clock.run(10);
    expect(types).toEqual([undefined]);
  });
});
