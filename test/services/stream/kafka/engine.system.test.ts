import { describe, expect } from 'vitest';
import { test } from './engine-fixtures.js';

describe('reading', () => {
  test('fetches 2 MiB ahead, and disconnects after a minute without a call', async (world) => {
    for (let count = 0; count < 4; count++) await world.append(...Array<string>(500).fill('x'.repeat(2500)));
    await world.orders.read().next();
    await world.wait();
    expect(world.kafka.callsOf('pause')).toHaveLength(2); // the first is that of the join
    await world.wait(60_000);
    expect(world.kafka.consumers.size).toBe(0);
  });
});
