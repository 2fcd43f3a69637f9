// A Raft cluster over TCP with journals in files: options, events, status, errors, members, leadership, restarts.
import assert from 'node:assert/strict';
import { isQuorateError } from 'quorate/core';
import { NotLeaderError, RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport } from 'quorate/transport/tcp';
import { bytes, done, fails, folder, hasFields, Texts, until } from '../../../program-support/tools.js';

const place = folder();
const servers = new Map();
const options = {
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
  preVote: true,
  checkQuorum: true,
  electionPriority: 1,
  callTimeoutMs: 5000,
  leaseReads: false,
  snapshotEveryEntries: 20,
  snapshotEveryBytes: 1_000_000,
  trailingEntries: 5,
  maxTrailingEntries: 10,
  snapshotChunkBytes: 1024,
  logMemoryBytes: 1_000_000,
  maxUncommittedBytes: 1_000_000,
  maxAppendBytes: 65_536,
  maxApplyBytes: 65_536,
  maxInflightAppends: 8,
  maxInflightBytes: 500_000,
  maxPendingReads: 100,
  stalledWriteMs: 2000,
  forwardProposals: false,
  group: 'texts',
};

async function listen(id) {
  return openTcpTransport({ id, cluster: 'released', listen: { host: '127.0.0.1', port: 0 } });
}

async function start(id, transport, members, more = {}) {
  const journal = await openFileJournal({ directory: `${place}/${id}`, cluster: 'released', node: id });
  const stateMachine = new Texts();
  const node = await RaftNode.open({ ...options, transport, journal, stateMachine, members, ...more });
  const heard = {
    role: [],
    leader: [],
    members: [],
    snapshot: [],
    installed: [],
    removed: [],
    drained: [],
    failed: [],
  };
  for (const name of Object.keys(heard)) node.on(name, (...values) => heard[name].push(values));
  node.on('snapshotFailed', (error) => assert.fail(error));
  servers.set(id, { node, journal, transport, stateMachine, heard });
  return servers.get(id);
}

const transports = await Promise.all(['a', 'b', 'c'].map(listen));
const members = Object.fromEntries(transports.map(({ id, address }) => [id, address]));
await Promise.all(transports.map((transport) => start(transport.id, transport, members)));
const leading = () =>
  until('a leader', () => [...servers.values()].find(({ node }) => node.status().role === 'leader'));

let { node: leader, heard, stateMachine } = await leading();
const [first] = await Promise.all([leader.propose(bytes('one')), leader.propose(bytes('two'))]);
assert.equal(first, 1);
const follower = [...servers.values()].find(({ node }) => node !== leader);
const refusal = await fails(() => follower.node.propose(bytes('x')), 'not-leader', 'failed');
assert.ok(refusal instanceof NotLeaderError && isQuorateError(refusal, 'not-leader'));
assert.equal(refusal.leader, leader.status().id);
assert.deepEqual(refusal.details, { leader: refusal.leader });
await follower.node.read();
assert.deepEqual(follower.stateMachine.all, ['one', 'two'], 'a read on a follower shows what was acknowledged');
await fails(() => leader.propose(new Uint8Array(2_000_000)), 'too-large', 'failed');
await fails(() => leader.propose('text'), 'invalid-option');
await fails(() => RaftNode.open({ ...options, electionTimeoutMs: -1 }), 'invalid-option');

const status = leader.status();
hasFields(status, {
  ...{ id: 'string', failed: 'null', role: 'string', term: 'number', leader: 'string', members: 'array' },
  ...{ learners: 'array', addresses: 'object', joint: 'boolean', membership: 'string', changing: 'boolean' },
  ...{ transferringTo: 'null', lastIndex: 'number', storedIndex: 'number', commitIndex: 'number', admitted: 'boolean' },
  ...{ appliedIndex: 'number', snapshotIndex: 'number', lastSnapshot: 'null|object', snapshotFailure: 'null' },
  ...{ malformed: 'number', droppedMessages: 'number', queues: 'object', peers: 'array' },
});
hasFields(status.queues, {
  ...{ proposals: 'number', reads: 'number', uncommittedBytes: 'number' },
  ...{ unstoredEntries: 'number', unappliedEntries: 'number', logBytes: 'number' },
});
hasFields(status.peers[0], {
  ...{ id: 'string', voter: 'boolean', matchIndex: 'number', lag: 'number', flow: 'string', silentMs: 'number' },
  ...{ inflightAppends: 'number', inflightBytes: 'number', snapshotBytes: 'null|number' },
});
assert.deepEqual(status.members, ['a', 'b', 'c']);
assert.deepEqual(status.addresses, members);
assert.equal(status.membership, 'voter');
assert.deepEqual(heard.role.at(-1), [{ role: 'leader', term: status.term, leader: status.id }]);
assert.deepEqual(heard.leader.at(-1), [status.id, status.term]);

// Snapshots, taken by number and on demand; a new member gets one.
await Promise.all(Array.from({ length: 40 }, (_, i) => leader.propose(bytes(`more ${i}`))));
await until('a snapshot after so many entries', () => heard.snapshot.length > 0);
const taken = await leader.snapshot();
assert.ok(taken > 40 && heard.snapshot.at(-1)[0] === taken && leader.status().lastSnapshot.index === taken);
await until('the status shows it', () => leader.status().snapshotIndex === taken);
hasFields(leader.status().lastSnapshot, { index: 'number', bytes: 'number', at: 'number' });
const d = await start('d', await listen('d'), undefined);
await leader.changeMembers({ type: 'add', member: { id: 'd', address: d.transport.address }, as: 'learner' });
await until('the snapshot at d', () => d.stateMachine.all.length === 42);
assert.ok(d.heard.installed.length > 0 && d.stateMachine.restored > 0);
await until('d is a learner', () => d.node.status().membership === 'learner');
await leader.changeMembers({ type: 'add', member: { id: 'd', address: d.transport.address }, as: 'voter' });
assert.deepEqual(leader.status().members, ['a', 'b', 'c', 'd']);
await fails(() => leader.changeMembers({ type: 'set', voters: [], learners: [] }), 'invalid-change', 'failed');
await leader.changeMembers({ type: 'remove', member: 'd' });
await until('d hears that it is removed', () => d.heard.removed.length === 1);
assert.deepEqual(
  heard.members.at(-1)[0].voters.map(({ id }) => id),
  ['a', 'b', 'c'],
);
assert.deepEqual(Object.keys(heard.members.at(-1)[0]).sort(), ['learners', 'outgoing', 'voters']);

// Leadership is handed over, and stop hands it over too.
const next = follower.node.status().id;
assert.equal(await leader.transferLeadership(next), next);
await until('the new leader', () => follower.node.status().role === 'leader');
({ node: leader, stateMachine } = follower);
await leader.propose(bytes('after the transfer'));
await leader.stop();
await fails(() => leader.propose(bytes('x')), 'closed', 'failed');
const { node: successor } = await leading();
await successor.propose(bytes('after the stop'));
await successor.drained();

// A server comes back on its journal, and without it is found out.
const { journal, transport } = servers.get(next);
await journal.close();
const again = await start(next, transport, members);
await successor.read();
await until('the restarted server catches up', () => again.stateMachine.all.at(-1) === 'after the stop');
assert.equal(again.stateMachine.all.length, 44);
const lost = [...servers.values()].find(({ node }) => node !== successor && node !== again.node && node !== d.node);
const { id } = lost.node.status();
await lost.node.close();
await lost.journal.close();
const blank = await start(id, lost.transport, members, {
  group: 'texts',
  journal: await openFileJournal({ directory: `${place}/new`, cluster: 'released', node: id }),
});
await until('the lost journal is noticed', () => blank.heard.failed.length === 1);
assert.equal(blank.heard.failed[0][0].code, 'journal-lost');
assert.equal(blank.node.status().failed.cause.code, 'journal-lost');

await Promise.all([...servers.values()].map(({ node }) => node.close()));
await Promise.all([...servers.values()].flatMap((one) => [one.journal.close(), one.transport.close()]));
done();
