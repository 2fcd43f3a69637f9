import { describe, expect, it } from 'vitest';
import { nextRandom, seedRandom } from '../../../src/entries/core.ts';
import { GossipQueue, type GossipItem } from '../../../src/replication/membership/gossip-queue.ts';

const LIMIT = 4;

/** Reference implementation of `take` on a list sorted by transmit count. Returns the values taken and the new list. */
function naiveTake(items: readonly GossipItem<number>[], bytes: number) {
  const taken: GossipItem<number>[] = [];
  let [left, blocked] = [bytes, -1];
  for (const item of items) {
    if (item.bytes > left) blocked = item.sent;
    if (item.sent === blocked) continue;
    left -= item.bytes;
    taken.push(item);
  }
  const again = taken.map((item) => ({ ...item, sent: item.sent + 1 })).filter(({ sent }) => sent < LIMIT);
  return { values: taken.map(({ value }) => value), items: [...items.filter((one) => !taken.includes(one)), ...again] };
}

describe('GossipQueue', () => {
  it('matches a sorted-list model under random operations', () => {
    const random = seedRandom(1, 1);
    const below = (count: number): number => Math.floor(nextRandom(random) * count);
    const queue = new GossipQueue<number>();
    let items: GossipItem<number>[] = [];
    for (let value = 0; value < 2000; value++) {
      const [choice, key, bytes] = [below(20), `k${below(12)}`, 1 + below(5)];
      const others = items.filter((item) => item.key !== key);
      if (choice < 10) {
        if (choice < 5 && others.length === items.length) queue.addNew(key, value, bytes);
        else queue.add(key, value, bytes);
        items = [...others, { key, value, bytes, sent: 0 }];
      } else if (choice === 10) {
        queue.delete(key);
        items = others;
      } else if (choice === 11) {
        queue.retain((kept, sent) => (kept + sent) % 3 > 0);
        items = items.filter((item) => (item.value + item.sent) % 3 > 0);
      } else if (choice === 12) {
        queue.evict();
        const shed = items.find(({ sent }) => sent === items.at(-1)!.sent);
        items = items.filter((item) => item !== shed);
      } else {
        const values: number[] = [];
        queue.take(values, 3 * bytes, LIMIT);
        const expected = naiveTake(items, 3 * bytes);
        expect(values).toEqual(expected.values);
        items = expected.items;
      }
      items.sort((a, b) => a.sent - b.sent);
      expect([queue.size, queue.state()]).toEqual([items.length, items]);
    }
  });
});
