import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { ServedRequests } from '../../../src/host/requests/served-requests.ts';
import { budget, FIRST_SEED } from '../../support/budget.ts';

it(`ServedRequests finds requests by requester, run and id, like a Map (seed ${FIRST_SEED})`, () => {
  const random = seededRandom(FIRST_SEED);
  const draw = (n = 1) => Math.floor(random() * n);
  const requests = new ServedRequests();
  const twin = new Map();
  for (let i = 0; i < budget(3000, 20_000); i++) {
    const [from, run, id] = [`node-${draw(3)}`, draw(4), draw(8)]; // small numbers: many have the same sum
    const key = `${from} ${run} ${id}`;
    const found = requests.get(requests.requester(from), run, id);
    expect(found).toBe(twin.get(key));
    if (found === undefined) {
      const request = { requester: requests.requester(from), run, id, next: undefined };
      requests.add(request);
      twin.set(key, request);
    } else {
      expect(requests.delete(found)).toBe(true);
      expect(requests.delete(found)).toBe(false);
      twin.delete(key);
    }
    expect(requests.size).toBe(twin.size);
  }
  const own = [...twin.values()].filter(({ requester }) => requester.from === 'node-1');
  expect(new Set(requests.all('node-1'))).toEqual(new Set(own));
  expect(requests.requester('node-1').serving).toBe(own.length);
  expect(requests.all()).toHaveLength(twin.size);
});

it('`ServedRequests` bounds its size by evicting requesters that have no open requests', () => {
  const requests = new ServedRequests();
  const kept = { requester: requests.requester('kept'), run: 1, id: 1, next: undefined };
  requests.add(kept);
  for (let i = 0; i < 100_000; i++) requests.requester(`node-${i}`);
  expect(requests.requesters).toBeLessThan(600);
  expect(requests.get(requests.requester('kept'), 1, 1)).toBe(kept);
});
