import { expect, it } from 'vitest';
import { ConsistentHashing, type NodesLike } from 'quorate/balancer';
import { pickExcept } from 'quorate/balancer/layers';
import { seededRandom } from 'quorate/core';
import { BoundedLoads } from 'quorate/hashing';

const create = (nodes: NodesLike, epsilon = 0.25) =>
  new ConsistentHashing<string>(nodes, { key: (key) => key, epsilon });

it('`ConsistentHashing` with `epsilon` places keys as `BoundedLoads` does', () => {
  const nodes = { a: 1, b: 2, c: 1, d: 4 };
  const [balancer, reference] = [create(nodes), new BoundedLoads(nodes)];
  const random = seededRandom(1);
  const open: { done(): void }[][] = [];
  for (let i = 0; i < 2000; i++) {
    const key = `key-${Math.floor(random() ** 3 * 20)}`;
    const leases = [balancer.pick(key), reference.acquire(key)!] as const;
    expect(leases[0].node).toBe(leases[1].node);
    open.push([...leases]);
    if (random() < 0.9) for (const lease of open.splice(random() * open.length, 1)[0]!) lease.done();
  }
});

it('`ConsistentHashing` with `epsilon` divides a hot key among the servers that are up', () => {
  const balancer = create(['a', 'b', 'c', 'd'], 0);
  for (let i = 0; i < 100; i++) balancer.pickNode('d');
  balancer.setAvailable('d', false);
  const nodes = Array.from({ length: 6 }, () => balancer.pick('hot').node);
  expect(nodes.sort().join('')).toBe('aabbcc');
  expect(pickExcept(balancer, 'hot', ['a', 'b']).node).toBe('c');
});

it('`ConsistentHashing` rejects a negative `epsilon`', () => {
  expect(() => create([], -1)).toThrow('epsilon is -1');
});
