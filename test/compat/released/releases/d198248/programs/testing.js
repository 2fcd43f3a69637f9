// Simulation, exploration, linearizability, conformance kits, recordings.
import assert from 'node:assert/strict';
import { NOTHING } from 'quorate/core';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import * as testing from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, Texts } from '../../../program-support/tools.js';

// Nodes that remember the highest number; with `forgetful` one says so before it is durable.
class Highest {
  #effects = { writes: [], messages: [], outputs: [] };
  constructor(peers, state, forgetful) {
    Object.assign(this, { peers, held: state, forgetful });
  }
  get wakeAt() {
    return this.held.timers.gossip;
  }
  step(input, now) {
    if (input.type === 'command') this.#raise(input.command.value);
    if (input.type === 'message') this.#raise(input.message.value);
    const after = this.held.writeCount;
    if (input.type === 'command')
      this.#effects.outputs.push({ output: { value: input.command.value }, after: this.forgetful ? 0 : after });
    if (input.type !== 'wake') return;
    for (const to of this.peers) this.#effects.messages.push({ to, message: { value: this.held.highest }, after });
    this.held.timers.gossip = now + 100;
  }
  take() {
    const effects = this.#effects;
    if (Object.values(effects).every((list) => list.length === 0)) return NOTHING;
    this.#effects = { writes: [], messages: [], outputs: [] };
    return effects;
  }
  state = () => this.held;
  #raise(value) {
    if (value <= this.held.highest) return;
    this.held.highest = value;
    this.held.writeCount++;
    this.#effects.writes.push(value);
  }
}
const initial = () => ({ highest: 0, writeCount: 0, timers: { gossip: -Infinity } });
const nodes = ['n1', 'n2', 'n3'];
const others = (id) => nodes.filter((peer) => peer !== id);
const scenario = (forgetful) => () => {
  const told = new Map();
  let last = 0;
  return {
    start: (id, disk) => new Highest(others(id), { ...initial(), highest: Math.max(0, ...disk.records) }, forgetful),
    command: () => ({ value: ++last }),
    deliver: (host, { value }) => void told.set(host.id, Math.max(value, told.get(host.id) ?? 0)),
    check(host) {
      if (host.state().highest < (told.get(host.id) ?? 0)) throw new testing.InvariantViolation(`${host.id} forgot`);
    },
    healed: (hosts) => assert.equal(new Set(hosts.map((host) => host.state().highest)).size, 1),
  };
};
const simulated = testing.simulate(
  { nodes, seeds: 5, seed: 1, durationMs: 5000, settleMs: 5000, commandEveryMs: 50 },
  scenario(false),
);
assert.ok(simulated.runs === 5 && simulated.commands > 100 && simulated.steps > 1000);
const again = testing.simulate(
  { nodes, seeds: 5, seed: 1, durationMs: 5000, settleMs: 5000, commandEveryMs: 50 },
  scenario(false),
);
assert.equal(again.trace, simulated.trace, 'equal seeds, equal runs');
const violation = await fails(
  () => testing.simulate({ nodes, seeds: 200, durationMs: 5000 }, scenario(true)),
  'simulation-failed',
);
assert.ok(
  violation instanceof testing.SimulationError &&
    violation.faults.length > 0 &&
    violation.cause instanceof testing.InvariantViolation,
);

// Every state of two processes that count: the lost update is found.
const next = (state, to) => {
  for (const i of [1, 2]) {
    if (state[i] === -1) to(`${i} reads ${state[0]}`, state.with(i, state[0]));
    else if (state[i] < 9) to(`${i} writes ${state[i] + 1}`, state.with(0, state[i] + 1).with(i, 9));
  }
};
const finished = ([, ...read]) => read.every((r) => r === 9);
const properties = [
  testing.sometimes('both end', finished),
  testing.always('both count', (state) => !finished(state) || state[0] === 2),
];
const explored = testing.explore(
  { initial: [[0, -1, -1]], next, properties },
  { maxStates: 1000, order: 'breadth-first' },
);
assert.deepEqual(
  [explored.violation.name, explored.violation.path.length, explored.stopped],
  ['both count', 5, 'violation'],
);
assert.ok(testing.formatPath(explored.violation.path).includes('1 reads 0'));
const machines = testing.exploreMachines({
  ...{
    nodes: ['n1', 'n2'],
    initialState: initial,
    network: { maxInFlight: 3 },
    maxCommands: 1,
    crashes: 1,
    storage: 'later',
  },
  create: (id, state) => new Highest(id === 'n1' ? ['n2'] : ['n1'], state, false),
  replay: (state, value) => void (state.highest = Math.max(state.highest, value)),
  commands: () => [{ value: 7 }],
  mayFire: (_id, _timer, state) => state.writeCount === 0,
  renumber: (state, by) => void (state.writeCount -= by),
  properties: [
    testing.sometimes('all agree', ({ nodes: all }) => Object.values(all).every(({ state }) => state.highest === 7)),
  ],
});
assert.ok(machines.complete && machines.violation === null && machines.properties[0].outcome === 'holds');

// What clients saw.
const recorder = new testing.HistoryRecorder();
await recorder.record('ann', { op: 'write', value: 1 }, async () => undefined);
await recorder.record('bob', { op: 'read' }, async () => 1);
assert.equal(testing.checkLinearizability(recorder.history(), testing.registerModel()).verdict, 'ok');
await recorder.record('bob', { op: 'read' }, async () => null);
const result = testing.checkLinearizability(recorder.history(), testing.registerModel(), { maxSteps: 1000 });
assert.deepEqual([result.verdict, result.culprit], ['violation', 2]);
assert.ok(testing.renderTimeline(recorder.history(), result).startsWith('<!doctype html>'));
const history = [
  { process: 1, input: { op: 'put', key: 'k', value: 1 }, calledAt: 0, outcome: 'unknown', returnedAt: null },
];
assert.equal(testing.checkLinearizability(history, testing.keyValueModel()).verdict, 'ok');

// The kits pass what is right, and find what is not.
const place = (store = new MemoryStore()) => ({ open: () => new MemoryJournal({ store }) });
const kit = testing.journalCases({ place: () => place() }, { persistent: true, exclusive: false, crashes: false });
assert.ok(kit.length >= 50);
for (const { run } of kit) await run();
const broken = testing.journalCases(
  { place: () => ({ open: () => Object.assign(new MemoryJournal(), { append: async () => {} }) }) },
  { persistent: false, exclusive: false, crashes: false },
);
const failures = await Promise.allSettled(broken.slice(0, 5).map(({ run }) => run()));
assert.ok(
  failures.some(({ reason }) => reason instanceof testing.ConformanceError && reason.code === 'not-conformant'),
);

// A server is recorded, and does the same again.
async function follow(wrap, play) {
  const clock = new testing.VirtualClock();
  const network = new MemoryNetwork({ latencyMs: 1, clock });
  const members = { a: null, b: null, c: null };
  const own = wrap(network.transport('a'), clock);
  const shared = { clock, members, seed: 1, electionPriority: 0, newCluster: true };
  const open = (transport, more) =>
    RaftNode.open({ ...shared, transport, journal: new MemoryJournal(), stateMachine: new Texts(), ...more });
  const all = [await open(own)];
  const replay = await play({ network, clock, open });
  for (const node of [...all, ...(replay.nodes ?? [])]) await node.close();
  return { own, ...replay };
}
const recorded = await follow(
  (transport, clock) => new testing.RecordingTransport(transport, { clock, maxEvents: 10_000 }),
  async ({ network, clock, open }) => {
    const nodes = await Promise.all(['b', 'c'].map((id) => open(network.transport(id), { electionPriority: 1 })));
    await clock.run(5000);
    const leader = nodes.find((node) => node.status().role === 'leader');
    const proposed = leader.propose(bytes('x'));
    await clock.run(500);
    await proposed;
    return { nodes };
  },
);
const recording = testing.parseRecording(recorded.own.toText());
assert.deepEqual(testing.parseRecording(testing.formatRecording(recording)), recording);
const replayed = await follow(
  (transport) => transport,
  async ({ network, clock }) => {
    const playing = testing.replayRecording(recording, {
      open: (id) => network.transport(id),
      clock,
      pace: 'time',
      ...testing.raftReplayRules(),
    });
    await clock.run(30_000);
    return playing;
  },
);
assert.ok(replayed.mismatch === null && replayed.compared > 3 && replayed.played > 10, JSON.stringify(replayed));
done();
