// Results and times that look like mistakes but are not, and a request body that can be sent only once.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { Readable } from 'node:stream';
import { RoundRobin } from 'quorate/balancer';
import { OutlierEjection, retrying } from 'quorate/balancer/layers';
import { ExponentialPhi } from 'quorate/detector';
import { HealthChecks } from 'quorate/health';
import { gather, Hints, majority } from 'quorate/quorum';
import { done } from '../../../program-support/tools.js';

const names = ['a', 'b', 'c'];
const respond = async (status) => new Response(null, { status });

const rejectIfBad = (response) => !response.ok && Promise.reject(new Error('down'));
for (const check of [() => respond(200).then(rejectIfBad), () => respond(501)]) {
  const checks = new HealthChecks({ check, firstCheckWithinMs: 0, healthyThreshold: 1, unhealthyThreshold: 1 });
  const keepAlive = setInterval(() => {}, 1000);
  await new Promise((resolve) => {
    checks.subscribe(resolve);
    checks.onRecovery(resolve);
    checks.add('a');
  });
  clearInterval(keepAlive);
  assert.ok(checks.isHealthy('a'));
  await checks.close();
}

for (const intervalMs of [2500, 10_000, 30_000]) {
  const detector = new ExponentialPhi();
  let at = Date.UTC(2026);
  for (let n = 0; n < 100; n++) detector.heartbeat((at += intervalMs));
  assert.equal(Math.round(detector.deadline() - at), 36_841);
  assert.equal(detector.isSuspect(0), false);
}

for (const body of [{ stack: 'blue' }, { failed: [] }, { sent: 9, failed: 2 }]) {
  const balancer = new OutlierEjection(new RoundRobin());
  for (const name of names) balancer.add(name);
  let picks = 0;
  for (let n = 0; n < 60; n++) {
    const lease = balancer.pick();
    if (lease.node === 'a') picks++;
    lease.done(lease.node === 'a' ? body : undefined);
  }
  assert.equal(picks, 20);
}

for (const status of [400, 423, 501]) {
  const { yes } = await gather(() => respond(status), majority(names));
  assert.equal(yes.get('a').status, status);
}
const hints = new Hints({ entries: [400, 422, 200].map((status) => ['a', status]) });
assert.equal(await hints.handOff('a', respond), 3);

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const stopped = new RoundRobin([`http://127.0.0.1:${server.address().port}`]);
server.close();
const upload = Readable.from(names);
let attempts = 0;
function forward(url) {
  attempts++;
  return once(upload.pipe(request(url, { method: 'POST' })), 'response');
}
await assert.rejects(retrying(stopped, forward, { idempotent: false }), { code: 'ECONNREFUSED' });
assert.equal(attempts, 1);
done();
