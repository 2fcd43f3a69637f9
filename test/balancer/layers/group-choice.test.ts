import { expect, it } from 'vitest';
import { ConsistentHashing, EarliestDeadlineFirst, replaceNodes } from 'quorate/balancer';
import { PreferLocal, PriorityLevels, SlowStart } from 'quorate/balancer/layers';

const zoneOf = (node: string) => node.slice(0, 2);
const options = { make: () => new EarliestDeadlineFirst(), random: () => 0.99 };

it.each([
  ['PreferLocal', () => new PreferLocal({ ...options, zone: 'eu', zoneOf })],
  ['PriorityLevels', () => new PriorityLevels({ ...options, priorityOf: (node) => Number(zoneOf(node) !== 'eu') })],
])('%s keeps the load in the preferred group when all servers are in slow start together', (_, create) => {
  const balancer = new SlowStart(create(), { now: () => 0 });
  replaceNodes(balancer, ['eu-1', 'us-1']);
  balancer.pick().done();
  replaceNodes(balancer, ['eu-2', 'us-2']);
  expect(balancer.pick().node).toBe('eu-2');
});

it('PreferLocal sends a key to the same remote zone, in whatever order the servers were added', () => {
  const make = () => new ConsistentHashing<number>([], { key: (key) => key });
  const placement = (nodes: string[]) => {
    const balancer = new PreferLocal({ make, zone: 'eu', zoneOf });
    replaceNodes(balancer, nodes);
    return Array.from({ length: 20 }, (_, key) => balancer.pick(key).node);
  };
  expect(placement(['us-1', 'ap-1'])).toEqual(placement(['ap-1', 'us-1']));
});
