// Which nodes are well: checks over HTTP and TCP, heartbeats, outliers, nodes from DNS, rolling restarts.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { Heartbeats } from 'quorate/detector/heartbeats';
import * as health from 'quorate/health';
import { DnsError, dnsEndpoints, HealthCheckError, httpCheck, tcpCheck } from 'quorate/health/node';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, fails, hasFields, until } from '../../../program-support/tools.js';

let isWell = true;
const server = createServer((request, response) => {
  response.statusCode = isWell && request.url === '/health' ? 200 : 503;
  response.end(isWell ? 'up' : 'down');
});
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const node = `127.0.0.1:${server.address().port}`;
const { signal } = new AbortController();
const check = httpCheck({
  path: '/health',
  method: 'GET',
  headers: { 'x-check': '1' },
  expectedStatus: [200, [204, 299]],
  bodyMatch: /^up$/,
  maxBodyBytes: 100,
});
await check(node, { signal });
await tcpCheck()(node, { signal });
await tcpCheck({ address: () => ({ host: '127.0.0.1', port: server.address().port }) })('x', { signal });
const failure = await fails(() => httpCheck()(node, { signal }), 'health-check-failed');
assert.ok(failure instanceof HealthCheckError);

const checks = new health.HealthChecks({
  ...{
    check,
    intervalMs: 20,
    fastIntervalMs: 10,
    downIntervalMs: 20,
    timeoutMs: 1000,
    healthyThreshold: 2,
    unhealthyThreshold: 2,
  },
  ...{
    jitter: 0,
    firstCheckWithinMs: 0,
    initiallyHealthy: true,
    firstDecides: false,
    maxConcurrent: 10,
    maxNodes: 10,
    random: Math.random,
  },
});
const heard = [];
const unsubscribe = checks.subscribe((name, healthy) => heard.push([name, healthy]));
checks.add(node);
await until('a check', () => checks.status()[0].checks > 0);
assert.ok(checks.isHealthy(node) && checks.isHealthy('unknown'));
isWell = false;
await until('it is down', () => !checks.isHealthy(node));
hasFields(checks.status()[0], {
  node: 'string',
  healthy: 'boolean',
  successes: 'number',
  failures: 'number',
  checks: 'number',
  checkedAt: 'number',
  error: 'object',
});
const both = health.allOf(checks, { isHealthy: () => true, subscribe: () => () => {} });
assert.ok(!both.isHealthy(node));
isWell = true;
await until('it is up', () => checks.isHealthy(node));
assert.deepEqual(heard, [
  [node, false],
  [node, true],
]);
unsubscribe();
assert.equal(checks.remove(node), true);
await checks.close();
server.closeAllConnections();
await new Promise((resolve) => server.close(resolve));
const state = { healthy: true, successes: 0, failures: 0 };
assert.equal(health.countResult(state, false, { healthyThreshold: 1, unhealthyThreshold: 1 }), true);
assert.equal(state.healthy, false);

// Heartbeats as a source.
const clock = new VirtualClock();
const network = new MemoryNetwork({ latencyMs: 1, clock });
const run = { ip: '127.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
const [a, b] = ['a', 'b'].map(
  (id) => new Heartbeats({ transport: network.transport(id), gpid: run, clock, intervalMs: 100 }),
);
const source = health.heartbeatHealth(a);
a.watch('b');
b.beatTo('a');
await clock.run(500);
assert.ok(source.isHealthy('b'));
await b.close();
await clock.run(2000);
assert.ok(!source.isHealthy('b'));
await a.close();

// Outliers, by the results of requests.
let time = 0;
const ejected = [];
const outliers = new health.OutlierDetector({
  ...{
    now: () => time,
    consecutiveFailures: 3,
    maxEjected: 0.5,
    intervalMs: 1000,
    baseEjectionMs: 5000,
    maxEjectionMs: 20_000,
  },
  ...{
    successRate: { minNodes: 5, minRequests: 100, stdevFactor: 1.9 },
    failurePercentage: { minNodes: 5, minRequests: 50, threshold: 0.85 },
  },
  ...{ onEjection: (...event) => ejected.push(event), onReturn: (name) => ejected.push([name]) },
});
for (const name of ['x', 'y', 'z']) outliers.add(name);
for (let i = 0; i < 3; i++) outliers.begin('x')(true);
assert.ok(outliers.isEjected('x') && !outliers.isEjected('y'));
hasFields(outliers.status()[0], {
  node: 'string',
  requests: 'number',
  failures: 'number',
  consecutiveFailures: 'number',
  ejectedUntil: 'number',
  multiplier: 'number',
});
time = 5000;
outliers.update();
assert.deepEqual(ejected, [['x', 'consecutive-failures', 5000], ['x']]);

// Nodes from DNS, by a resolver of one's own.
const answers = [
  [
    { address: '10.0.0.2', ttl: 1 },
    { address: '10.0.0.1', ttl: 1 },
  ],
  new Error('no DNS'),
  [{ address: '10.0.0.3', ttl: 60 }],
];
const resolver = {
  async resolve4() {
    const answer = answers.length > 1 ? answers.shift() : answers[0];
    if (answer instanceof Error) throw answer;
    return answer;
  },
  resolve6: async () => [],
  resolveSrv: async () => [],
};
const errors = [];
const dns = new VirtualClock();
const endpoints = dnsEndpoints({
  ...{
    name: 'api.example',
    port: 80,
    type: 'A',
    resolver,
    clock: dns,
    random: () => 0,
    minIntervalMs: 1000,
    maxIntervalMs: 5000,
  },
  ...{ retryMs: 100, timeoutMs: 1000, maxNodes: 10, onError: (error) => errors.push(error) },
});
const lists = [];
const reading = (async () => {
  for await (const list of endpoints) lists.push(list.map((endpoint) => endpoint.node));
})();
await dns.run(10_000);
endpoints.refresh();
await endpoints.close();
await reading;
assert.deepEqual(lists, [['10.0.0.1:80', '10.0.0.2:80'], ['10.0.0.3:80']]);
assert.ok(errors[0] instanceof DnsError && errors[0].code === 'dns-failed');

// A fleet is restarted one by one; the first failure ends it, and says how far it came.
const steps = [];
const action = (name) => (which) => void steps.push(`${name} ${which}`);
const actions = {
  drain: action('drain'),
  stop: action('stop'),
  start: action('start'),
  admit: action('admit'),
  inFlight: () => 0,
  isHealthy: () => true,
};
const times = {
  noticeMs: 1,
  idleDeadlineMs: 1000,
  healthyDeadlineMs: 1000,
  stepDeadlineMs: 1000,
  pollMs: 1,
  settleMs: 0,
  requireOthers: true,
};
const progress = [];
await health.rollingRestart(['x', 'y'], actions, { ...times, onProgress: (event) => progress.push(event) });
assert.deepEqual(
  steps,
  ['drain', 'stop', 'start', 'admit']
    .map((step) => `${step} x`)
    .concat(['drain', 'stop', 'start', 'admit'].map((step) => `${step} y`)),
);
hasFields(progress[0], { node: 'string', step: 'string', done: 'number', total: 'number', rollingBack: 'boolean' });
const broken = {
  ...actions,
  start: () => Promise.reject(new Error('does not start')),
  startPrevious: action('previous'),
};
const end = await fails(() => health.rollingRestart(['x', 'y'], broken, times), 'rolling-restart-failed');
assert.ok(end instanceof health.RollingRestartError);
assert.deepEqual([end.node, end.step, end.restarted, end.notRolledBack], ['x', 'start', [], []]);
done();
