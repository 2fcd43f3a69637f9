import { describe, expect, it } from 'vitest';
import { keyOwnedBy, setUp } from './fleet-fixtures.ts';

describe('FleetCache.delete', () => {
  it("clears a reconnected member's cache even if deletes continued after the backlog overflowed", async () => {
    const { a, b, network, clock } = setUp();
    await b.fetch(keyOwnedBy('b'));
    network.disconnect('a', 'b');
    for (let i = 0; i < 1002; i++) await a.delete(`other:${i}`);
    network.connect('a', 'b');
    await clock.run(1000);
    expect(b.status().own.entries).toBe(0);
  });

  it('clears the whole cache of a member that missed more than 1000 deletes', async () => {
    const { a, b, network, clock } = setUp();
    const kept = keyOwnedBy('b');
    await b.fetch(kept);
    network.disconnect('a', 'b');
    for (let i = 0; i < 1001; i++) await a.delete(`other:${i}`);
    network.connect('a', 'b');
    await clock.run(1000);
    expect(b.status().own.entries).toBe(0);
  });
});
