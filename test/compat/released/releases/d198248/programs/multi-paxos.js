// A Multi-Paxos cluster with quorums of its own: options, events, status, errors, members, restarts.
import assert from 'node:assert/strict';
import { MultiPaxosNode, NotLeaderError } from 'quorate/paxos';
import { choose, flexible } from 'quorate/quorum';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport } from 'quorate/transport/tcp';
import { bytes, done, fails, folder, hasFields, Texts, until } from '../../../program-support/tools.js';

const place = folder();
const servers = new Map();
const options = {
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
  callTimeoutMs: 5000,
  quorums: (voters) => flexible({ phase2: choose(2, ...voters) }),
  leaseReads: false,
  snapshotEveryEntries: 20,
  trailingEntries: 5,
  maxTrailingEntries: 10,
  logMemoryBytes: 1_000_000,
  maxAcceptBytes: 65_536,
  maxApplyBytes: 65_536,
  maxOpenBytes: 1_000_000,
  maxPendingReads: 100,
  stalledWriteMs: 2000,
  group: 'texts',
};

async function start(id, transport, members) {
  const journal = await openFileJournal({ directory: `${place}/${id}`, cluster: 'released', node: id });
  const stateMachine = new Texts();
  const node = await MultiPaxosNode.open({ ...options, transport, journal, stateMachine, members });
  const heard = { role: [], leader: [], members: [], snapshot: [], installed: [], failed: [] };
  for (const name of Object.keys(heard)) node.on(name, (...values) => heard[name].push(values));
  node.on('snapshotFailed', (error) => assert.fail(error));
  servers.set(id, { node, journal, transport, stateMachine, heard });
  return servers.get(id);
}

const listen = (id) => openTcpTransport({ id, cluster: 'released', listen: { host: '127.0.0.1', port: 0 } });
const transports = await Promise.all(['a', 'b', 'c'].map(listen));
const members = Object.fromEntries(transports.map(({ id, address }) => [id, address]));
await Promise.all(transports.map((transport) => start(transport.id, transport, members)));
const leading = () =>
  until('a leader', () => [...servers.values()].find(({ node }) => node.status().role === 'leader'));

const { node: leader, heard } = await leading();
assert.deepEqual(await Promise.all([leader.propose(bytes('one')), leader.propose(bytes('two'))]), [1, 2]);
const follower = [...servers.values()].find(({ node }) => node !== leader);
const refusal = await fails(() => follower.node.propose(bytes('x')), 'not-leader', 'failed');
assert.ok(refusal instanceof NotLeaderError && refusal.leader === leader.status().id);
await follower.node.read();
assert.deepEqual(follower.stateMachine.all, ['one', 'two']);
await fails(() => leader.propose(new Uint8Array(2_000_000)), 'too-large', 'failed');

const status = leader.status();
hasFields(status, {
  ...{ id: 'string', failed: 'null', role: 'string', ballot: 'object', promised: 'object', leader: 'string' },
  ...{ members: 'array', learners: 'array', addresses: 'object', changing: 'boolean', admitted: 'boolean' },
  ...{ lastIndex: 'number', commitIndex: 'number', appliedIndex: 'number', snapshotIndex: 'number', peers: 'array' },
  ...{ lastSnapshot: 'null|object', snapshotFailure: 'null', malformed: 'number', droppedMessages: 'number' },
  ...{ queues: 'object' },
});
hasFields(status.ballot, { round: 'number', proposer: 'string' });
assert.deepEqual(status.addresses, members);
assert.deepEqual(heard.role.at(-1), [{ role: 'leader', ballot: status.ballot, leader: status.id }]);
assert.equal(heard.leader.at(-1)[0], status.id);

await Promise.all(Array.from({ length: 40 }, (_, i) => leader.propose(bytes(`more ${i}`))));
await until('a snapshot after so many entries', () => heard.snapshot.length > 0);
const taken = await leader.snapshot();
assert.ok(taken > 40 && heard.snapshot.length > 0);

// Any set of members follows any other, in one step; who comes late gets the snapshot.
const d = await start('d', await listen('d'), undefined);
const voter = (id) => ({ id, address: servers.get(id).transport.address });
const stays = leader.status().id;
const leaves = follower.node.status().id;
const third = ['a', 'b', 'c'].find((id) => id !== stays && id !== leaves);
await leader.changeMembers({ type: 'set', voters: [stays, third, 'd'].map(voter), learners: [] });
await until('the log at d', () => d.stateMachine.all.length === 42);
assert.ok(d.heard.installed.length > 0 && d.stateMachine.restored > 0);
assert.deepEqual(leader.status().members, [stays, third, 'd'].sort());
assert.deepEqual(Object.keys(heard.members.at(-1)[0]).sort(), ['learners', 'voters']);
await fails(() => leader.changeMembers({ type: 'set', voters: [], learners: [] }), 'invalid-change', 'failed');
await follower.node.close();

// The others go on without the leader, and it comes back on its journal.
await leader.close();
await fails(() => leader.propose(bytes('x')), 'closed', 'failed');
const { journal, transport } = servers.get(stays);
await journal.close();
const { node: successor } = await leading();
await successor.propose(bytes('after the leader'));
const again = await start(stays, transport, members);
await until('the restarted node catches up', () => again.stateMachine.all.at(-1) === 'after the leader');
assert.equal(again.stateMachine.all.length, 43);

await Promise.all([...servers.values()].map(({ node }) => node.close()));
await Promise.all([...servers.values()].flatMap((one) => [one.journal.close(), one.transport.close()]));
done();
