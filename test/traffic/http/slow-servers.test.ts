import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { ResponseTimes } from '../../../src/traffic/http/response-times.ts';
import { WeightedLeastBusy } from '../../../src/traffic/http/weighted-least-busy.ts';
import { DefaultTcpBalancer } from '../../../src/traffic/tcp/node/default-balancer.ts';
import { drive } from '../../services/jobs/drive.ts';

type Weights = Record<string, number>;

/** Callers that each send one request after another. `shareIn` returns the percentage that server a gets. */
function load(weights: Weights, callers: number, durationOf: (node: string) => number, protocol = 'HTTP') {
  const clock = new VirtualClock();
  const balancer =
    protocol === 'HTTP' ? new WeightedLeastBusy([], new ResponseTimes(clock)) : new DefaultTcpBalancer(clock);
  for (const [node, weight] of Object.entries(weights)) balancer.add(node, weight);
  let picks: string[] = [];
  const send = (): void => {
    const { node, done } = balancer.pick();
    picks.push(node);
    clock.after(durationOf(node), () => (done({ failed: false }), send()));
  };
  for (let caller = 0; caller < callers; caller++) clock.after(0, send);
  const shareIn = (ms: number): number => {
    picks = [];
    clock.advance(ms);
    return (100 * picks.filter((node) => node === 'a').length) / picks.length;
  };
  return { balancer, shareIn };
}

it.each<[string, Weights, number]>([
  ['HTTP', { a: 2, b: 1, c: 1 }, 2000],
  ['HTTP', { a: 4, b: 1, c: 1 }, 300],
  ['HTTP', { a: 400, b: 100, c: 100 }, 300],
  ['TCP', { a: 4, b: 1, c: 1 }, 2000],
])('over %s with the weights %j, a server loses its share while it takes %i ms', (protocol, weights, slowMs) => {
  let durationMs = 20;
  const { shareIn } = load(weights, 16, (node) => (node === 'a' ? durationMs : 20), protocol);
  const share = shareIn(2000);
  durationMs = slowMs;
  shareIn(5000);
  expect(shareIn(10_000)).toBeLessThan(share / 3);
  durationMs = 20;
  shareIn(5000);
  expect(shareIn(2000)).toBeCloseTo(share, -0.5);
});

it('a server loses its share if half of its requests are slow', () => {
  const random = seededRandom(1);
  const { shareIn } = load({ a: 4, b: 1, c: 1 }, 16, (node) => (node === 'a' && random() < 0.5 ? 2000 : 20));
  expect(shareIn(30_000)).toBeLessThan(15);
});

it('a server loses its share if it hangs before its first response', () => {
  const clock = new VirtualClock();
  const balancer = new WeightedLeastBusy({ a: 4, b: 1 }, new ResponseTimes(clock));
  const picks = Array.from({ length: 100 }, () => {
    const { node, done } = balancer.pick();
    clock.advance(50);
    if (node === 'b') done();
    return node;
  });
  expect(new Set(picks.slice(30))).toEqual(new Set('b'));
});

it('a server that holds a long stream gets its share back after it has recovered', () => {
  let durationMs = 2000;
  const { balancer, shareIn } = load({ a: 4, b: 1, c: 1 }, 1, (node) => (node === 'a' ? durationMs : 20));
  balancer.pickNode('a');
  shareIn(15_000);
  expect(shareIn(10_000)).toBeLessThan(5);
  durationMs = 20;
  shareIn(10_000);
  expect(shareIn(2000)).toBeCloseTo(67, -0.5);
});

it.each([2, 16])('a canary keeps its share among %i callers if it is eight times as fast', (callers) => {
  const { shareIn } = load({ a: 5, b: 95 }, callers, (node) => (node === 'a' ? 50 : 400));
  expect(shareIn(200_000)).toBeCloseTo(5, 0);
});

it.each([
  [5, 2],
  [10, 20],
  [20, 10],
  [25, 10],
  [40, 150],
])(
  'a canary of weight %i keeps its share if it takes %i ms, and the other server has always taken 600',
  (share, canaryMs) => {
    const { shareIn } = load({ a: share, b: 100 - share }, 4, (node) => (node === 'a' ? canaryMs : 600));
    expect(shareIn(200_000)).toBeCloseTo(share, -0.3);
  },
);

it('a canary keeps its share if the other server was once as fast', () => {
  let mainMs = 15;
  const { shareIn } = load({ a: 5, b: 95 }, 16, (node) => (node === 'a' ? 10 : mainMs));
  shareIn(2000);
  mainMs = 300;
  expect(shareIn(60_000)).toBeCloseTo(5, 0);
});

it('a canary keeps its share while a large server takes over from a slow one', () => {
  const { shareIn } = load({ a: 5, b: 45, c: 50 }, 8, (node) => (node === 'c' ? 1000 : 40));
  shareIn(5000);
  expect(shareIn(10_000)).toBeCloseTo(5, 0);
});

it('a fast canary keeps its share beside many servers of little more weight', () => {
  const { shareIn } = load({ a: 1, b: 2, c: 2, d: 2, e: 3 }, 4, (node) => (node === 'a' ? 10 : 600));
  expect(shareIn(200_000)).toBeCloseTo(10, 0);
});

it.each([2, 16])('a canary keeps its share among %i callers if a twentieth of all requests is slow', (callers) => {
  const random = seededRandom(1);
  const { shareIn } = load({ a: 5, b: 95 }, callers, () => (random() < 0.05 ? 2000 : 10));
  expect(shareIn(600_000 / callers)).toBeLessThan(6);
});

it('a server loses its share if it is slow, although a twentieth of the requests is slow on every server', () => {
  const random = seededRandom(1);
  const { shareIn } = load({ a: 4, b: 1, c: 1 }, 16, (node) => (node === 'a' ? 2000 : random() < 0.05 ? 1000 : 20));
  shareIn(5000);
  expect(shareIn(60_000)).toBeLessThan(10);
});

/** Four callers send 400 requests to a main server of weight 60 and a canary of weight 40. Returns the canary's count. */
async function countAtCanary(respond: (isCanary: boolean, count: number) => [ms: number, response: Response]) {
  const clock = new VirtualClock();
  let [sent, count] = [0, 0];
  const fetch = (url: unknown): Promise<Response> => {
    const isCanary = String(url).includes('canary');
    const [ms, response] = respond(isCanary, isCanary ? ++count : count);
    return new Promise((resolve) => clock.after(ms, () => resolve(response)));
  };
  const servers = [
    { url: 'main.test', weight: 60 },
    { url: 'canary.test', weight: 40 },
  ];
  await using api = balancedFetch({ servers, fetch, clock });
  const call = async (): Promise<void> => {
    while (sent++ < 400) await (await api.fetch('/', { redirect: 'manual' })).text();
  };
  await drive(clock, Promise.all([call(), call(), call(), call()]));
  return count;
}

it.each<[string, (count: number) => Response]>([
  ['a 404', () => new Response('no such page', { status: 404 })],
  ['a 404 without a body', () => new Response(null, { status: 404 })],
  ['a redirect', () => new Response(null, { status: 302 })],
  ['a 401 for all but a public route', (count) => new Response('', { status: count % 7 === 0 ? 200 : 401 })],
])('a canary keeps its share if it answers at once with %s', async (_, refuse) => {
  expect(await countAtCanary((isCanary, count) => (isCanary ? [2, refuse(count)] : [200, new Response('ok')]))).toBe(
    160,
  );
});

it.each([
  [429, 200],
  [404, 404],
  [200, 304],
])('a slow server that answers %i loses its share to a fast server that answers %i', async (slow, fast) => {
  const count = await countAtCanary((isCanary) => [
    isCanary ? 20 : 2000,
    new Response(null, { status: isCanary ? fast : slow }),
  ]);
  expect(count).toBeGreaterThan(200);
});

it('a server keeps its share if callers have left the bodies of its 404 responses unread', async () => {
  const clock = new VirtualClock();
  const fetch = async (url: unknown) =>
    String(url).includes('main') ? new Response('no such page', { status: 404 }) : new Response(null);
  const servers = [
    { url: 'main.test', weight: 4 },
    { url: 'small.test', weight: 1 },
    { url: 'other.test', weight: 1 },
  ];
  await using api = balancedFetch({ servers, fetch, clock });
  for (let burst = 0; burst < 2; burst++) {
    const responses = await drive(clock, Promise.all(Array.from({ length: 12 }, () => api.fetch('/'))));
    expect(responses.filter(({ ok }) => !ok)).toHaveLength(8);
    await clock.run(11_000);
  }
});
