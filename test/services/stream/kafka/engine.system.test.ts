import { describe, expect } from 'vitest';
import { test } from './engine-fixtures.ts';

describe('reading from Kafka', () => {
  test('prefetches 2 MiB, and disconnects after one idle minute', async (world) => {
    for (let count = 0; count < 4; count++) await world.append(...Array<string>(500).fill('x'.repeat(2500)));
    await world.orders.read().next();
    await world.wait();
    expect(world.kafka.callsOf('pause')).toHaveLength(2); // the first pause happens during the join
    await world.wait(60_000);
    expect(world.kafka.consumers.size).toBe(0);
  });
});
