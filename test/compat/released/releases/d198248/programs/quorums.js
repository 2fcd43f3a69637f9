// Quorum systems, asking quorums, read repair, sloppy quorums, and what systems are worth.
import assert from 'node:assert/strict';
import { QuorateError, systemClock as clock } from 'quorate/core';
import * as quorum from 'quorate/quorum';
import * as analysis from 'quorate/quorum/analysis';
import { done, fails } from '../../../program-support/tools.js';

const five = ['a', 'b', 'c', 'd', 'e'];
const servers = quorum.majority(five);
assert.equal(quorum.tally(servers, { a: true, b: true, x: true }), 'pending');
assert.equal(quorum.tally(servers, { a: true, b: true, c: true }), 'won');
assert.equal(quorum.tally(servers, { a: false, b: false, c: false }), 'lost');
assert.equal(quorum.committedIndex(servers, [7, 4, 9, 4, 2]), 4);
assert.equal(quorum.reached(servers, [7, 4, 9, 4, 2]), 4);
assert.equal(quorum.majoritySize(5), 3);
assert.deepEqual([servers.threshold, servers.members], [3, five]);
const rows = [
  ['a', 'b'],
  ['c', 'd'],
];
const systems = {
  'choose(3, a, b, c, d, e)': servers,
  'and(a, choose(1, b, c))': quorum.and('a', quorum.choose(1, 'b', 'c')),
  'or(a, b)': quorum.or('a', 'b'),
};
assert.ok(quorum.isQuorum(quorum.weighted({ a: 3, b: 1, c: 1 }), ['a']));
assert.ok(quorum.isQuorum(quorum.grid(rows), ['a', 'b', 'c']) && !quorum.isQuorum(quorum.grid(rows), ['a', 'd']));
assert.ok(quorum.isQuorum(quorum.tree(['a', 'b', 'c']), ['a', 'b']));
assert.ok(quorum.isQuorum(quorum.wall([['a'], ['b', 'c']]), ['a', 'b']));
assert.ok(quorum.isQuorum(quorum.hierarchical([['a', 'b', 'c'], ['d', 'e', 'f'], ['g']]), ['a', 'b', 'd', 'e']));
assert.ok(!quorum.isQuorum(quorum.joint(quorum.majority(['a', 'b']), quorum.majority(['c'])), ['a', 'b']));
assert.ok(quorum.isQuorum(quorum.dual(quorum.and('a', 'b')), ['b']));
assert.equal(quorum.dissemination(['a', 'b', 'c', 'd'], 1).threshold, 3);
assert.equal(quorum.masking(five, 1).threshold, 4);
assert.deepEqual(quorum.fastPaxosSizes(5), { classic: 3, fast: 4 });
assert.equal(quorum.fastPaxos(five).fast.threshold, 4);
assert.equal(quorum.formatSystem(servers), Object.keys(systems)[0]);
const disjoint = await fails(() => quorum.readWriteCounts(['a', 'b', 'c'], { read: 1, write: 2 }), 'quorums-disjoint');
assert.ok(
  disjoint instanceof quorum.DisjointQuorumsError && disjoint.first.length === 1 && disjoint.second.length === 2,
);
assert.equal(quorum.disjointQuorums(servers, servers), null);
assert.ok(quorum.isQuorum(quorum.flexible({ phase2: quorum.choose(2, ...five) }).phase1, ['a', 'b', 'c', 'd']));
assert.ok(quorum.isQuorum(quorum.readWriteGrid(rows).read, ['a', 'b']));
await fails(() => quorum.majority(['a', 'a b']), 'invalid-option');

// Asking: yes, no and unknown add up.
const down = new Set(['b']);
const ask = async (member) => {
  if (down.has(member)) throw new QuorateError('unreachable', 'away', { outcome: 'failed' });
  return member.toUpperCase();
};
const three = quorum.majority(['a', 'b', 'c']);
const { yes, settled } = await quorum.gather(ask, three, {
  clock,
  timeoutMs: 1000,
  hedgeAfterMs: 50,
  stopRest: false,
  accepts: () => true,
  mayAsk: () => true,
});
assert.deepEqual(
  [...yes],
  [
    ['a', 'A'],
    ['c', 'C'],
  ],
);
assert.ok((await settled).no.has('b') && (await settled).pending.length === 0);
const few = [];
await quorum.gather(async (member) => few.push(member), three, { clock, first: [] });
assert.equal(few.length, 2, 'as few as can be a quorum');
down.add('c');
const missed = await fails(() => quorum.gather(ask, three, { clock }), 'quorum-not-reached', 'unknown');
assert.ok(missed instanceof quorum.QuorumNotReachedError && missed.no.size === 2 && missed.unknown.size === 0);
await fails(() => quorum.gather(ask, quorum.majority(['b']), { clock }), 'quorum-not-reached', 'failed');

const replicas = new Map(['a', 'b', 'c'].map((id) => [id, { number: id === 'a' ? 1 : 0 }]));
const repaired = await quorum.readRepair({
  ...{ clock, systems: quorum.readWrite({ read: three, write: three }), compare: (x, y) => x.number - y.number },
  ...{ read: async (member) => replicas.get(member), write: async (member, version) => replicas.set(member, version) },
});
assert.deepEqual([repaired.value, repaired.repaired], [{ number: 1 }, ['b']]);

const hints = new quorum.Hints({ maxHints: 10, maxHintsPerMember: 5 });
const away = new Set(['b', 'c']);
const sloppy = await quorum.sloppyQuorum(
  async (member, _signal, home) => {
    if (away.has(member)) throw new Error('away');
    if (home !== null) hints.add(home, 'value');
    return member;
  },
  three,
  { clock, fallbacks: ['x'], hedgeAfterMs: 10 },
);
assert.deepEqual([...sloppy.yes].map(([home, { by }]) => `${home} by ${by}`).sort(), ['a by a', 'b by x']);
assert.deepEqual([hints.entries(), hints.status().hints], [[['b', 'value']], 1]);
assert.equal(await new quorum.Hints({ entries: hints.entries() }).handOff('b', async () => {}), 1);

// What they are worth.
const close = (x, y) => assert.ok(Math.abs(x - y) < 1e-9, `${x} is not ${y}`);
assert.equal(analysis.resilience(servers), 2);
close(analysis.failureProbability(servers, 0.1), 0.00856);
assert.equal(analysis.minimalQuorums(three).length, 3);
close(await analysis.load({ system: servers }), 0.6);
const members = Object.fromEntries(five.map((id) => [id, { capacity: 1000, latencyMs: 5 }]));
close(Math.round(await analysis.capacity({ system: servers, members })), 1667);
const strategy = await analysis.optimalStrategy({
  system: quorum.readWriteGrid([five.slice(0, 2), five.slice(2, 4)]),
  readFraction: 0.5,
  optimize: 'load',
  members,
});
assert.ok(strategy.pickRead(() => 0.5).length === 2 && strategy.load(0.5) <= 1 && strategy.reads[0].probability > 0);
await fails(
  () => analysis.optimalStrategy({ system: servers, optimize: 'load', limits: { network: 1 } }),
  'no-strategy',
);
close(analysis.staleProbability({ members: 3, read: 1, write: 1 }), 2 / 3);
const staleness = analysis.sampleStaleness({
  members: 3,
  read: 1,
  write: 1,
  delays: analysis.linkedInSsd(),
  random: Math.random,
  trials: 1000,
});
assert.ok(staleness.visibleProbability(1000) > 0.9 && staleness.visibleAfterMs(0.5) >= 0);
done();
