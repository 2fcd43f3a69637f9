import { expect, it } from 'vitest';
import { ConnectionLimits, hedged, RequestScheduler, RetryBudget, retrying } from 'quorate/balancer/layers';
import { LeastConnections } from 'quorate/balancer';
import { systemClock } from 'quorate/core';
import { Heartbeats } from 'quorate/detector/heartbeats';
import { HealthChecks, rollingRestart } from 'quorate/health';
import { dnsEndpoints } from 'quorate/health/node';
import { openRequests } from 'quorate/host';
import { openSession } from 'quorate/host/sessions';
import { gather, majority } from 'quorate/quorum';
import { RaftNode } from 'quorate/raft';
import { RecordingTransport } from 'quorate/testing';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { checkClock } from '../../../src/base/core/system.ts';

it('the `clock` option defaults to systemClock', () => {
  expect(checkClock(undefined)).toBe(systemClock);
});

const clock = Date as never;
const transport = new MemoryNetwork().transport('a');
const gpid = { ip: '127.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
const stateMachine = { apply: () => [] };
const actions = { drain() {}, stop() {}, start() {}, isHealthy: () => true };
const budget = new RetryBudget();
const send = (): number => 1;

it.each<[string, () => unknown]>([
  ['ConnectionLimits', () => new ConnectionLimits(new LeastConnections(), { maxPerNode: 1, clock })],
  ['RequestScheduler', () => new RequestScheduler({ maxConcurrent: 1, clock })],
  ['HealthChecks', () => new HealthChecks({ check: send, clock })],
  ['Heartbeats', () => new Heartbeats({ transport, gpid, clock })],
  ['dnsEndpoints', () => dnsEndpoints({ name: 'api.example.com', port: 80, clock })],
  [
    'hedged',
    () => hedged(new LeastConnections(['a']), undefined, send, { idempotent: true, delayMs: 1, budget, clock }),
  ],
  ['retrying', () => retrying(new LeastConnections(['a']), undefined, send, { budget, clock })],
  ['rollingRestart', () => rollingRestart(['a', 'b'], actions, { clock })],
  ['openSession', () => openSession({ propose: () => Promise.reject(new Error('it began')) }, { clock })],
  ['gather', () => gather(async () => 1, majority(['a']), { clock })],
  ['openRequests', () => openRequests(transport.channel('requests'), { clock })],
  ['RecordingTransport', () => new RecordingTransport(transport, { clock })],
  ['RaftNode', () => RaftNode.open({ transport, journal: new MemoryJournal(), stateMachine, clock })],
])('%s rejects an invalid `clock` up front instead of throwing later in a timer', async (_, open) => {
  await expect((async () => open())()).rejects.toThrow('it must be a Clock, such as systemClock of quorate/core');
});
