// Layers around balancers: health, ejection, slow start, groups, limits, retries, hedges, sessions by cookie and table.
import assert from 'node:assert/strict';
import { EarliestDeadlineFirst, LeastConnections, replaceNodes, RoundRobin } from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import { hmacSigner } from 'quorate/balancer/node';
import { QuorateError } from 'quorate/core';
import { done, fails, hasFields } from '../../../program-support/tools.js';

let time = 0;
const now = () => time;
const nodes = ['a', 'b', 'c'];
const make = () => new LeastConnections();

const gate = new layers.HealthGate(
  new layers.OutlierEjection(new RoundRobin(), {
    now,
    consecutiveFailures: 2,
    maxEjected: 0.5,
    baseEjectionMs: 1000,
    intervalMs: 1000,
    successRate: false,
    failurePercentage: false,
  }),
);
replaceNodes(gate, nodes);
gate.setHealthy('b', false);
assert.ok(!gate.isHealthy('b') && Array.from({ length: 6 }, () => gate.pick().node).every((node) => node !== 'b'));
for (let i = 0; i < 10; i++) {
  const { node, done: end } = gate.pick();
  end({ failed: node === 'a' });
}
assert.equal(gate.pick().node, 'c', 'a is ejected');
time = 2000;
assert.equal(new Set(Array.from({ length: 4 }, () => gate.pick().node)).size, 2, 'a is back');

const slow = new layers.SlowStart(new EarliestDeadlineFirst(), {
  now,
  windowMs: 10_000,
  minWeight: 0.1,
  aggression: 1,
});
slow.add('a');
slow.pick().done();
slow.add('b');
assert.deepEqual(slow.starting, ['b']);
assert.ok(Array.from({ length: 11 }, () => slow.pick().node).filter((node) => node === 'b').length <= 2);

const levels = new layers.PriorityLevels({
  make,
  priorityOf: (node) => nodes.indexOf(node),
  panicThreshold: 0.5,
  overprovisioning: 1.4,
  random: () => 0.5,
});
replaceNodes(levels, nodes);
assert.equal(levels.pick().node, 'a');
levels.setAvailable('a', false);
assert.equal(levels.pick().node, 'b');
hasFields(levels.levels[0], {
  priority: 'number',
  hosts: 'number',
  available: 'number',
  load: 'number',
  panics: 'boolean',
});
assert.deepEqual(layers.priorityLoads([0.2, 0.3], { overprovisioning: 1.4 }).map(Math.round), [40, 60]);
const backups = new layers.Backups({ make, isBackup: (node) => node === 'c', all: false });
replaceNodes(backups, ['a', 'c']);
assert.equal(backups.pick().node, 'a');
backups.setAvailable('a', false);
assert.equal(backups.pick().node, 'c');
const local = new layers.PreferLocal({
  make,
  zone: 'eu',
  zoneOf: (node) => (node === 'a' ? 'eu' : 'us'),
  random: () => 0.5,
});
replaceNodes(local, nodes);
assert.ok(local.pick().node === 'a' && local.localShare === 1);
const two = new layers.TwoLevels({ make, groups: new RoundRobin(), groupOf: (node) => (node === 'a' ? 'x' : 'y') });
replaceNodes(two, nodes);
assert.deepEqual(Array.from({ length: 4 }, () => two.pick().node).filter((node) => node === 'a').length, 2);
await fails(() => new layers.SlowStart(new RoundRobin()), 'layer-order');

// Limits and queues, retries within a budget, hedges, shedding.
const limited = new layers.ConnectionLimits(new LeastConnections(), {
  maxPerNode: 1,
  maxQueued: 1,
  queueTimeoutMs: 5000,
});
limited.add('a');
const lease = limited.pick();
await fails(() => limited.pick(), 'overloaded', 'failed');
const waiting = limited.acquire(undefined, { priority: 0, timeoutMs: 5000 });
assert.deepEqual([limited.queued, limited.inFlight('a')], [1, 1]);
lease.done();
(await waiting).done();
await limited.close();
const budget = new layers.RetryBudget({ ratio: 0.2, minPerSecond: 10, windowMs: 10_000 });
const fleet = new RoundRobin(nodes);
const tried = [];
const answer = await layers.retrying(
  fleet,
  undefined,
  async (node, { attempt, signal }) => {
    tried.push([node, attempt, signal.aborted]);
    if (attempt < 3) throw new QuorateError('unreachable', 'away', { outcome: 'failed' });
    return node;
  },
  { budget, maxAttempts: 3, backoffMs: 1, maxBackoffMs: 2, idempotent: false, onRetry() {} },
);
assert.ok(answer === tried[2][0] && new Set(tried.map(([node]) => node)).size === 3);
await fails(
  () =>
    layers.retrying(fleet, undefined, () => Promise.reject(new QuorateError('x', 'x', { outcome: 'unknown' })), {
      budget,
    }),
  'x',
  'unknown',
);
const send = (node, { attempt }) => (attempt === 1 ? new Promise(() => {}) : node);
assert.ok(
  nodes.includes(await layers.hedged(fleet, undefined, send, { budget, idempotent: true, delayMs: 5, maxAttempts: 2 })),
);
assert.notEqual(layers.pickExcept(fleet, undefined, ['a', 'b']).node, 'a');
const scheduler = new layers.RequestScheduler({
  maxConcurrent: 1,
  maxQueued: 10,
  targetDelayMs: 100,
  intervalMs: 1000,
  queueTimeoutMs: 1000,
});
assert.equal(await scheduler.run(() => 5, { priority: 1 }), 5);
assert.deepEqual([scheduler.underWay, scheduler.queued], [0, 0]);
await scheduler.close();

// Sessions stay with their node.
const secret = 'at least 16 random bytes, the same in all balancers';
const options = {
  name: 'SRV',
  signer: hmacSigner(secret),
  idOf: hmacSigner('another secret of 16 bytes').sign,
  path: '/',
  httpOnly: true,
  sameSite: 'Lax',
};
const balancer = new layers.HealthGate(new RoundRobin());
replaceNodes(balancer, nodes);
const sessions = new layers.CookieSessions(balancer, options);
const first = sessions.pick(undefined, 'theme=dark');
assert.deepEqual([first.lease.node, first.forward], ['a', 'theme=dark']);
const [theme, cookie] = first.respond(['theme=light; Path=/']);
assert.ok(theme === 'theme=light; Path=/' && /^SRV=.+; Path=\/; HttpOnly; SameSite=Lax$/.test(cookie));
const value = cookie.split(';')[0];
const later = new layers.CookieSessions(balancer, {
  ...options,
  signer: hmacSigner('the next secret of 16 bytes', { previous: [secret] }),
});
for (let i = 0; i < 3; i++) assert.equal(later.pick(undefined, value).lease.node, 'a');
assert.notEqual(later.pick(undefined, `${value}x`).lease.node, 'a');
balancer.setHealthy('a', false);
assert.notEqual(sessions.pick(undefined, value).lease.node, 'a');
hasFields(later.status(), {
  started: 'number',
  kept: 'number',
  moved: 'number',
  invalid: 'number',
  unknown: 'number',
  expired: 'number',
});
assert.deepEqual([later.status().kept, later.status().invalid], [3, 1]);
const table = new layers.SessionTable(new RoundRobin(), {
  key: (user) => user,
  idleMs: 1000,
  maxSessions: 10,
  now,
  whenUnavailable: 'refuse',
});
replaceNodes(table, nodes);
const node = table.pick('ann').node;
table.pick('bob');
assert.ok(table.pick('ann').node === node && table.nodeOf('ann') === node && table.activeSessions(node) === 1);
table.setAvailable(node, false);
const refused = await fails(() => table.pick('ann'), 'session-unavailable', 'failed');
assert.ok(refused instanceof layers.SessionUnavailableError && refused.node === node && table.forget('ann'));

// Lists of nodes from a source.
const followed = new RoundRobin();
const lists = [
  ['a'],
  [
    { node: 'b', weight: 1 },
    { node: 'c', priority: 0, zone: 'eu' },
  ],
  [],
];
const errors = [];
await layers.followEndpoints(
  followed,
  (async function* () {
    yield* lists;
  })(),
  { onError: (error) => errors.push(error.code), maxNodes: 10, allowEmpty: false, onEndpoints() {} },
);
assert.deepEqual([followed.nodes, errors], [['b', 'c'], ['endpoints-refused']]);
done();
