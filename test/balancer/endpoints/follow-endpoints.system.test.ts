import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { follow, refusedError } from './follow-endpoints-fixtures.ts';

describe('endpoint list validation', () => {
  it('rejects a list of more than 65536 nodes by default', async () => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer);
    const names = Array.from({ length: 65_537 }, (_, i) => `node-${i}`);
    await source.emit(names);
    expect([balancer.nodes.length, errors]).toEqual([0, [refusedError]]);
    await source.emit(names.slice(1));
    expect(balancer.nodes.length).toBe(65_536);
  });
});
