// Which node gets a request: all strategies, what picks are learned from, and keys of requests.
import assert from 'node:assert/strict';
import * as balancers from 'quorate/balancer';
import { seededRandom } from 'quorate/core';
import { bytes, done, fails } from '../../../program-support/tools.js';

const picks = (balancer, count, context) =>
  Array.from({ length: count }, () => {
    const { node, done: end } = balancer.pick(context);
    end({ failed: false });
    return node;
  }).join('');

// Those that take turns do it in the order of the programs that they are named for.
assert.equal(picks(new balancers.RoundRobin(['a', 'b', 'c']), 6), 'abcabc');
assert.equal(picks(new balancers.SmoothWeightedRoundRobin([['a', 5], 'b', 'c']), 7), 'aabacaa');
assert.equal(
  picks(
    new balancers.StaticRoundRobin([
      ['a', 4],
      ['b', 3],
      ['c', 2],
    ]),
    9,
  ),
  'ababcaabc',
);
assert.equal(
  [...picks(new balancers.EarliestDeadlineFirst([['a', 3], 'b']), 8)].filter((node) => node === 'a').length,
  6,
);

const random = seededRandom(1);
const nodes = ['a', 'b', ['c', 2]];
const others = {
  PowerOfTwoChoices: new balancers.PowerOfTwoChoices(nodes, { random }),
  LeastOutstanding: new balancers.LeastOutstanding(nodes, { random }),
  LeastConnections: new balancers.LeastConnections(nodes),
  NginxLeastConnections: new balancers.NginxLeastConnections(nodes),
  PeakEwma: new balancers.PeakEwma(nodes, { random, now: () => 0, decayMs: 1000, failureLatencyMs: 1000 }),
  LatencyQuantile: new balancers.LatencyQuantile(nodes, { random, now: () => 0, quantile: 0.9 }),
  Random: new balancers.Random(['a', 'b', 'c'], { random }),
  WeightedRandom: new balancers.WeightedRandom(nodes, { random }),
};
for (const [name, balancer] of Object.entries(others)) {
  assert.deepEqual(balancer.nodes, ['a', 'b', 'c'], name);
  const seen = new Set(Array.from({ length: 200 }, () => balancer.pick().node)); // never done, so that load spreads them
  assert.equal(seen.size, 3, name);
  balancer.setAvailable('a', false);
  assert.equal(balancer.remove('b'), true, name);
  assert.equal(picks(balancer, 5), 'ccccc', name);
  assert.equal(balancer.pickNode('a'), undefined, name);
  assert.equal(balancer.pickNode('c').node, 'c', name);
  balancer.add('d', 1);
  balancers.replaceNodes(balancer, ['a', 'e']);
  assert.equal(balancer.pick().node, 'e', `${name}: who was drained stays so`);
  balancers.replaceNodes(balancer, []);
  const error = await fails(() => balancer.pick(), 'no-node', 'failed');
  assert.ok(error instanceof balancers.NoNodeError && error.nodes === 0, name);
}

// By what a request says.
const three = ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80'];
const byCookie = new balancers.ConsistentHashing(three, {
  key: balancers.cookieKey('session'),
  maxInFlight: 2,
  fallback: new balancers.RoundRobin(),
});
const request = { url: '/cart', headers: { cookie: 'x=1; session=42' } };
const home = byCookie.pick(request);
assert.equal(home.node, '10.0.0.3:80', 'the same in each version');
byCookie.pick(request);
assert.notEqual(byCookie.pick(request).node, home.node, 'a full node is walked past');
assert.ok(three.includes(byCookie.pick({ headers: {} }).node));
const byAddress = new balancers.NginxIpHash(['a', 'b', 'c'], { address: (context) => context });
assert.equal(byAddress.pick('10.1.2.3').node, byAddress.pick('10.1.2.200').node);
assert.equal(balancers.uriKey({ depth: 1, len: 10, whole: false })({ url: '/a/b?c' }), '/a');
assert.equal(balancers.urlParameter('user')({ url: '/x?a=1&user=ann' }), 'ann');
assert.equal(balancers.headerKey('host', { domainOnly: true })({ headers: { host: 'www.example.org:80' } }), 'example');

const trusted = balancers.trustedProxies(['10.0.0.0/8', 'fd00::/8']);
const headers = { 'x-forwarded-for': '203.0.113.7, 10.0.0.9' };
assert.equal(balancers.clientAddress({ remoteAddress: '10.0.0.8', headers }, { trusted }), '203.0.113.7');
assert.equal(balancers.clientAddress({ remoteAddress: '8.8.8.8', headers }, { trusted }), '8.8.8.8');
const forwarded = { forwarded: 'for=203.0.113.7;proto=https' };
assert.equal(
  balancers.clientAddress({ remoteAddress: '10.0.0.8', headers: forwarded }, { trusted, header: 'forwarded' }),
  '203.0.113.7',
);
const proxied = balancers.parseProxyHeader(bytes('PROXY TCP4 203.0.113.7 10.0.0.1 5000 80\r\nGET /'));
assert.deepEqual(proxied, {
  source: { address: '203.0.113.7', port: 5000 },
  destination: { address: '10.0.0.1', port: 80 },
  length: 41,
});
assert.equal(balancers.parseProxyHeader(bytes('PROXY TCP4')), 'incomplete');

// Weights from elsewhere, and parts of large fleets.
assert.deepEqual(balancers.parseAgentReport('up 75%\n'), { up: true, weight: 0.75 });
const agents = new balancers.AgentWeights(new balancers.EarliestDeadlineFirst());
agents.add('a', 4);
agents.report('a', 'drain');
agents.remove('a');
const reported = new balancers.ReportedWeights(new balancers.EarliestDeadlineFirst(['a', 'b']), {
  blackoutMs: 0,
  expirationMs: 1000,
  errorPenalty: 1,
});
reported.report('a', { requestsPerSecond: 100, utilization: 0.5, errorsPerSecond: 0 }, 1);
reported.update(2);
const fleet = Array.from({ length: 1000 }, (_, i) => `node-${i}`);
const part = balancers.deterministicAperture(fleet, { client: 17, clients: 100, minNodes: 12 });
assert.equal(part.length, 20);
assert.equal(part.map(([node]) => node)[0], 'node-251');
await fails(() => new balancers.RoundRobin([['a', -1]]), 'invalid-option');
done();
