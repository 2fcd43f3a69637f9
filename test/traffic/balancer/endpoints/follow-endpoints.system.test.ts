import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { follow, refused } from './follow-endpoints-fixtures.js';

describe('endpoint list validation', () => {
  it('rejects a list of more than 65536 nodes by default', async () => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer);
    const names = Array.from({ length: 65_537 }, (_, i) => `node-${i}`);
    await source.say(names);
    expect([balancer.nodes.length, errors]).toEqual([0, [refused]]);
    await source.say(names.slice(1));
    expect(balancer.nodes.length).toBe(65_536);
  });
});
