// Failure detectors by their options, quality of service, heartbeats with their events.
import assert from 'node:assert/strict';
import * as detectors from 'quorate/detector';
import { Heartbeats, parseMessage } from 'quorate/detector/heartbeats';
import { exponentialTrace, measureDetector, VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, fails, hasFields } from '../../../program-support/tools.js';

const intervalMs = 1000;
const all = [
  [new detectors.FixedTimeout({ timeoutMs: 5000 }), 65_000],
  [new detectors.MissedChecks({ intervalMs, misses: 3 }), 64_000],
  [new detectors.ChenNfdE({ intervalMs, marginMs: 500, windowSize: 100 }), 61_500],
  [new detectors.ChenNfdS({ intervalMs, shiftMs: 500, firstSentAt: 0 }), 61_500],
  [new detectors.TwoWindow({ intervalMs, marginMs: 500, shortWindowSize: 1, windowSize: 100 }), 61_500],
  [new detectors.Bertier({ intervalMs, beta: 1, phi: 4, gamma: 0.1, windowSize: 100 }), 61_002],
  [
    new detectors.LogisticPhi({
      intervalMs,
      acceptablePauseMs: 0,
      threshold: 8,
      minStandardDeviationMs: 100,
      windowSize: 100,
    }),
    61_523,
  ],
  [new detectors.NormalPhi({ intervalMs, acceptablePauseMs: 0, threshold: 8 }), 61_561],
  [new detectors.ExponentialPhi({ intervalMs, threshold: 8, maxIntervalMs: 10_000 }), 78_723],
];
for (const [detector, deadline] of all) {
  const name = detector.constructor.name;
  for (let i = 0; i <= 60; i++) detector.heartbeat(i * intervalMs, i);
  assert.ok(Math.abs(detector.deadline() - deadline) <= 1, `${name} suspects from ${detector.deadline()} on`);
  assert.ok(!detector.isSuspect(60_500) && detector.isSuspect(detector.deadline()), name);
  assert.ok(detector.suspicion(80_000) > detector.threshold, name);
  detector.restore(detector.state());
  assert.ok(Math.abs(detector.deadline() - deadline) <= 1, `${name}, restored`);
  detector.expectFrom(70_000);
  assert.ok(!detector.isSuspect(70_000), name);
}

const link = new detectors.LinkStatistics({ windowSize: 1000, synchronisedClocks: false });
for (let i = 0; i < 1000; i++) if (i % 100 !== 7) link.heartbeat(1000 * i + 20 + (i % 5), i, 1000 * i);
const estimate = link.estimate();
hasFields(estimate, { loss: 'number', delay: 'object' });
const wanted = { detectionBeyondDelayMs: 5000, mistakeRecurrenceMs: 30 * 86_400_000, mistakeDurationMs: 5000 };
const configuration = detectors.configureNfdE({ ...wanted, ...estimate });
assert.equal(configuration.intervalMs.toFixed(1), '1249.6');
hasFields(configuration.quality, {
  mistakeRecurrenceMs: 'number',
  mistakeDurationMs: 'number',
  queryAccuracy: 'number',
  goodPeriodMs: 'number',
});
const synchronised = { loss: 0.01, delay: detectors.exponentialDelay(20) };
const { shiftMs } = detectors.configureNfdS({
  ...synchronised,
  detectionTimeMs: 30_000,
  mistakeRecurrenceMs: 30 * 86_400_000,
  mistakeDurationMs: 60_000,
});
assert.ok(
  shiftMs > 0 &&
    detectors.qualityOfNfdS({ ...synchronised, intervalMs: 10_000, shiftMs: 20_000 }).detectionTimeMs === 30_000,
);
const impossible = await fails(
  () => detectors.configureNfdE({ ...wanted, loss: 1, delay: { varianceMs2: 1 } }),
  'unattainable-quality',
);
assert.ok(impossible instanceof detectors.UnattainableQualityError);
const measured = measureDetector(
  new detectors.FixedTimeout({ timeoutMs: 3000 }),
  exponentialTrace({ heartbeats: 2000, seed: 1, loss: 0.1 }),
);
hasFields(measured, { mistakes: 'number', detectionTimeMs: 'object', queryAccuracy: 'object' });

// Heartbeats on virtual time: who lives, who may be gone, who was restarted, who stopped.
const clock = new VirtualClock();
const network = new MemoryNetwork({ latencyMs: 1, clock });
const gpid = (pid, startTimeUs = 1_700_000_000_000_000) => ({ ip: '127.0.0.1', port: 4100, startTimeUs, pid });
const options = {
  clock,
  intervalMs: 100,
  suspectOnDisconnect: true,
  pauseToleranceMs: 1000,
  firstHeartbeatMs: 1000,
  maxPeers: 10,
};
const beating = network.transport('b');
let b = new Heartbeats({
  ...options,
  transport: beating,
  gpid: gpid(1),
  channelName: 'beats',
  progressTimeoutMs: 10_000,
});
const a = new Heartbeats({
  ...{ ...options, transport: network.transport('a'), gpid: gpid(2), channelName: 'beats', watchAll: false },
  detector: () => new detectors.FixedTimeout({ timeoutMs: 500 }),
});
const heard = [];
for (const name of ['trusted', 'suspected', 'restarted', 'stopped'])
  a.on(name, ({ type, ...event }) => heard.push([name, event]));
a.watch('b');
b.beatTo('a');
b.report({ load: 0.5, metadata: { zone: 'eu' } });
b.progress();
await clock.run(1000);
const first = '127.0.0.1:4100:1700000000000000:1';
assert.deepEqual(heard.splice(0), [['trusted', { peer: 'b', run: first }]]);
const peer = a.peer('b');
hasFields(peer, {
  ...{ id: 'string', condition: 'string', run: 'string', suspicion: 'number', threshold: 'number', silentMs: 'number' },
  ...{ heartbeats: 'number', lost: 'number', load: 'number', metadata: 'object', reason: 'null', intervalMs: 'number' },
  ...{ lastSequence: 'number', lastSentAt: 'number' },
});
assert.deepEqual([peer.condition, peer.load, peer.metadata], ['trusted', 0.5, { zone: 'eu' }]);
network.disconnect('a', 'b');
await clock.run(1000);
assert.deepEqual(heard.splice(0), [['suspected', { peer: 'b', reason: 'disconnected', run: first }]]);
await b.close();
network.connect('a', 'b');
b = new Heartbeats({ ...options, transport: beating, gpid: gpid(9, 1_800_000_000_000_000), channelName: 'beats' });
b.beatTo('a');
await clock.run(1000);
const second = '127.0.0.1:4100:1800000000000000:9';
const restarted = heard.splice(0);
assert.deepEqual(
  restarted.find(([name]) => name === 'restarted'),
  ['restarted', { peer: 'b', run: second, previous: first }],
);
const stopping = b.stop();
await clock.run(100);
await stopping;
assert.deepEqual(heard.splice(0), [['stopped', { peer: 'b', run: second }]]);
assert.equal(a.peers()[0].condition, 'stopped');
hasFields(a.status(), { received: 'number', sent: 'number', malformed: 'number', dropped: 'number', pauses: 'number' });
await a.close();
assert.deepEqual(parseMessage({ type: 'stopping', run: first, more: 1 }), { type: 'stopping', run: first });
done();
