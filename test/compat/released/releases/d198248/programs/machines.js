// Machines by hand, under a driver and on a channel; what all of them share: errors, numbers, addresses, randomness.
import assert from 'node:assert/strict';
import * as core from 'quorate/core';
import { ChannelDriver, Driver } from 'quorate/host';
import * as raft from 'quorate/raft/core';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, hasFields, text, until } from '../../../program-support/tools.js';

// A Raft server that is alone, driven by hand.
const options = { id: 'a', seed: 1 };
const members = raft.configurationOf([{ id: 'a', address: null }]);
assert.deepEqual(members, { voters: [{ id: 'a', address: null }], outgoing: [], learners: [] });
const founded = () => {
  const state = raft.initialState(options);
  raft.replay(state, { type: 'configuration', index: 1, term: 1, data: members });
  return state;
};
const machine = raft.create(options, founded());
assert.ok(machine instanceof raft.RaftMachine);
machine.step({ type: 'wake' }, 0);
assert.ok(machine.wakeAt > 0 && machine.wakeAt < Infinity);
machine.step({ type: 'wake' }, machine.wakeAt);
const [writes, outputs] = [[], []];
for (let effects = machine.take(); effects !== core.NOTHING; effects = machine.take()) {
  writes.push(...effects.writes);
  outputs.push(...effects.outputs);
}
assert.deepEqual(
  writes.map(({ type }) => type),
  ['hardState', 'noop'],
);
const role = outputs.find(({ output }) => output.type === 'role' && output.role === 'leader');
assert.ok(role.after >= 1, 'it may be told once the vote is durable');
hasFields(machine.state(), {
  currentTerm: 'number',
  votedFor: 'string',
  log: 'object',
  commitIndex: 'number',
  timers: 'object',
});
assert.equal(machine.state().votedFor, 'a');

// The same under a driver, on virtual time.
const clock = new VirtualClock();
const delivered = [];
const driver = new Driver({
  ...{ machine: raft.create(options, founded()), clock, send() {}, store: async () => {} },
  ...{ deliver: (output) => delivered.push(output.type), failed: assert.fail },
});
driver.start();
await clock.run(3000);
driver.input({ type: 'command', command: { type: 'propose', id: 1, payloads: [bytes('x')] } });
await clock.run(100);
assert.ok(['role', 'accepted', 'apply'].every((type) => delivered.includes(type)));
driver.close();

// A machine of one's own: the highest number that any node was told.
class Highest {
  value = 0;
  #messages = [];
  #outputs = [];
  #writes = [];
  #onConnected;
  wakeAt = Infinity;
  constructor(peer) {
    this.peer = peer;
    this.connected = new Promise((resolve) => (this.#onConnected = resolve));
  }
  step(input) {
    if (input.type === 'peer' && input.up) this.#onConnected();
    const told = input.type === 'command' ? input.command : input.type === 'message' ? input.message.value : 0;
    if (told <= this.value) return;
    this.value = told;
    this.#writes.push(told);
    this.#messages.push({ to: this.peer, message: { value: told }, after: 1 });
    this.#outputs.push({ output: told, after: 1 });
  }
  take() {
    const effects = { writes: this.#writes, messages: this.#messages, outputs: this.#outputs };
    if (effects.writes.length === 0) return core.NOTHING;
    [this.#writes, this.#messages, this.#outputs] = [[], [], []];
    return effects;
  }
  state = () => ({ value: this.value });
}
const network = new MemoryNetwork();
const told = { a: [], b: [] };
const highest = { a: new Highest('b'), b: new Highest('a') };
const nodes = Object.keys(told).map((id) => {
  const parse = (value) => (Number.isInteger(value?.value) ? value : undefined);
  const edges = {
    clock: core.systemClock,
    channel: network.transport(id).channel('highest'),
    parse,
    store: async () => {},
  };
  const ends = { deliver: (value) => told[id].push(value), ended() {}, failed: assert.fail };
  return new ChannelDriver({ machine: highest[id], ...edges, ...ends });
});
await highest.a.connected;
nodes[0].command(7);
await until('b is told', () => told.b.length === 1);
assert.deepEqual(told, { a: [7], b: [7] });
assert.deepEqual(nodes[0].counters, { malformed: 0, droppedMessages: 0 });
nodes.forEach((node) => node.close());
assert.equal(nodes[0].over.code, 'closed');
assert.throws(() => nodes[0].requireOpen(), { code: 'closed' });

// Errors say what is known of the effect, also across copies of the package.
const error = new core.QuorateError('x-y', 'text', { outcome: 'failed', cause: 1 });
assert.deepEqual([error.code, error.outcome, error.cause, error.message], ['x-y', 'failed', 1, 'text']);
assert.ok(
  core.isQuorateError(error) &&
    core.isQuorateError(error, 'x-y') &&
    !core.isQuorateError(error, 'z') &&
    !core.isQuorateError(new Error('x')),
);
assert.deepEqual(
  [
    new core.ClosedError('it').code,
    new core.TimeoutError('it', 5).code,
    new core.OverloadedError('it', 5).code,
    new core.MalformedError('it').code,
  ],
  ['closed', 'timeout', 'overloaded', 'malformed'],
);
const invalid = new core.InvalidOptionError('size', -1, 'a size');
assert.deepEqual(
  [invalid.code, invalid.outcome, invalid.option, invalid.allowed],
  ['invalid-option', 'failed', 'size', 'a size'],
);

assert.deepEqual(core.parseAddress('address', '[::1]:80'), { host: '::1', port: 80 });
assert.equal(core.formatAddress('::1', 80), '[::1]:80');
assert.ok(core.isNodeId('a-1') && !core.isNodeId('a 1') && !core.isNodeId('x'.repeat(core.MAX_NODE_ID_LENGTH + 1)));
assert.throws(() => core.checkNodeId('id', ''), { code: 'invalid-option' });
assert.equal(core.checkNumber('n', 5, { min: 1, max: 5 }), 5);
assert.throws(() => core.checkNumber('n', 1.5, { min: 1 }), { option: 'n' });
assert.equal(text(core.copyBytes(bytes('abc'))), 'abc');
assert.equal(core.allocateBytes(3).length, 3);

// Equal seeds give equal numbers, in every version.
const random = core.seededRandom(42);
assert.deepEqual(
  [random(), random()].map((x) => Math.floor(x * 1e9)),
  [430632387, 983349181],
);
const state = core.seedRandom(42, core.streamOf('a'));
assert.deepEqual([core.nextUint32(state), core.nextUint32(state)], [2724888972, 3697583681]);
const signal = new AbortController();
const paused = core.pause(core.systemClock, 10_000, signal.signal);
signal.abort();
await paused; // ends early, without an error
await core.pause(core.systemClock, 1);
await fails(() => core.checkNumber('n', 'x', { min: 0 }), 'invalid-option');
done();
