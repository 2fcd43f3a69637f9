// One decision by several nodes, as a node and as a machine; Fast Paxos; ballots.
import assert from 'node:assert/strict';
import { NOTHING } from 'quorate/core';
import * as paxos from 'quorate/paxos';
import * as core from 'quorate/paxos/core';
import { choose } from 'quorate/quorum';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done, fails, hasFields, text, until } from '../../../program-support/tools.js';

const { PaxosNode } = paxos;
const members = { a: null, b: null, c: null, d: null };
const quorums = { phase1: choose(3, ...Object.keys(members)), phase2: choose(2, ...Object.keys(members)) };
const network = new MemoryNetwork();
const stores = Object.fromEntries(Object.keys(members).map((id) => [id, new MemoryStore()]));
const transports = Object.fromEntries(Object.keys(members).map((id) => [id, network.transport(id)]));
const open = (id, store = stores[id], group = 'who-begins') =>
  PaxosNode.open({
    ...{ transport: transports[id], journal: new MemoryJournal({ store }), members, quorums, group },
    ...{ attemptMs: 50, inquiryMs: 200, callTimeoutMs: 5000, maxPendingCalls: 10 },
  });
const nodes = await Promise.all(Object.keys(members).map((id) => open(id)));
const heard = [];
nodes[2].on('chosen', (value) => heard.push(text(value)));
const learned = nodes[3].learn();
const values = await Promise.all([nodes[0].propose(bytes('tea')), nodes[1].propose(bytes('coffee'))]);
assert.equal(text(values[0]), text(values[1]), 'one value is chosen');
assert.ok(['tea', 'coffee'].includes(text(values[0])));
assert.equal(text(await learned), text(values[0]));
assert.equal(text(await nodes[2].learn()), text(values[0]));
assert.deepEqual(heard, [text(values[0])]);
assert.equal(text(await nodes[2].propose(bytes('water'))), text(values[0]), 'it never changes');
await fails(() => nodes[0].propose('text'), 'invalid-option', 'failed');
hasFields(nodes[0].status(), {
  ...{ id: 'string', members: 'array', promised: 'object|null', accepted: 'object|null', chosen: 'object' },
  ...{ admitted: 'boolean', pendingCalls: 'number', malformed: 'number', droppedMessages: 'number' },
});

// After a restart it is known from the journal, or from the others.
await nodes[0].stop();
const again = await open('a');
assert.equal(text(await again.learn()), text(values[0]));
await nodes[1].close();
await fails(() => nodes[1].propose(bytes('x')), 'closed', 'failed');
const blank = await open('b', new MemoryStore());
assert.equal(text(await blank.learn()), text(values[0]));
for (const node of [again, blank, nodes[2], nodes[3]]) await node.close();

// While nothing is chosen, a node without its journal is denied: it might vote twice.
const undecided = await Promise.all(Object.keys(members).map((id) => open(id, stores[id], 'another')));
await until('all take part', () => undecided.every((node) => node.status().admitted));
await undecided[1].close();
const forgetful = await open('b', new MemoryStore(), 'another');
assert.ok(Object.hasOwn(members, await new Promise((resolve) => forgetful.once('denied', resolve))));
await fails(() => forgetful.propose(bytes('x')), 'journal-lost', 'failed');
for (const node of [...undecided, forgetful]) await node.close();

// The machine alone: what must be durable before a message leaves is said by `after`.
const options = { id: 'a', members: ['a', 'b', 'c'] };
const machine = core.createPaxos(options, core.initialPaxosState(options));
machine.step({ type: 'wake' }, 0);
machine.step({ type: 'command', command: { type: 'propose', value: bytes('x') } }, 1);
const effects = [];
for (let next = machine.take(); next !== NOTHING; next = machine.take()) effects.push(next);
assert.ok(effects.every(({ writes, messages, outputs }) => [writes, messages, outputs].every(Array.isArray)));
hasFields(machine.state(), { acceptor: 'object', chosen: 'object|null' });
const fast = core.createFastPaxos({ ...options, classicQuorum: 2 }, core.initialPaxosState(options));
assert.equal(typeof fast.wakeAt, 'number');

const [low, high] = [
  { round: 1, proposer: 'b' },
  { round: 2, proposer: 'a' },
];
assert.ok(
  core.compareBallots(low, high) < 0 && core.compareBallots(null, low) < 0 && core.compareBallots(low, low) === 0,
);
assert.deepEqual(core.ballotAbove('c', low, high), { round: 3, proposer: 'c' });
assert.deepEqual(core.parseBallot({ ...low, more: 1 }), low);
assert.equal(core.parseBallot({ round: 0, proposer: 'b' }), undefined);
assert.deepEqual(core.parsePaxosMessage({ type: 'prepare', ballot: low, unknown: true }), {
  type: 'prepare',
  ballot: low,
});
assert.equal(core.parsePaxosMessage({ type: 'nothing' }), undefined);
done();
