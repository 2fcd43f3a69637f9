// Zab and primary-backup: primary order, reads, the loss of the leader, a failover by hand, and the record in the store.
import assert from 'node:assert/strict';
import { memoryStore } from 'quorate/coordination';
import { PrimaryBackupNode } from 'quorate/primary-backup';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ZabNode } from 'quorate/zab';
import { bytes, done, fails, hasFields, Texts, until } from '../../../program-support/tools.js';

const leaderOf = (all) => until('a leader', () => all.find(({ node }) => node.status().role === 'leader'));

/** Writes three commands, and ends the leader. Resolves with the id of the next one, which has them all. */
async function loseLeader(Node, ids, options, takeOver = () => {}) {
  const network = new MemoryNetwork();
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  const open = async (id) => {
    const texts = new Texts();
    const parts = { transport: network.transport(id), journal: new MemoryJournal(), stateMachine: texts, members };
    return { id, texts, node: await Node.open({ ...parts, ...options, electionTimeoutMs: 2000 }) };
  };
  const all = await Promise.all(ids.map(open));
  await Promise.all(all.map(({ node }) => node.ready()));
  const leader = await leaderOf(all);
  const others = all.filter((one) => one !== leader);
  const turn = await leader.node.lead();
  assert.deepEqual(await Promise.all(['x', 'y', 'z'].map((text) => turn.send(bytes(text)))), [1, 2, 3]);
  await fails(() => others[0].node.propose(bytes('not here')), 'not-leader');
  await others[0].node.read();
  assert.deepEqual(others[0].texts.all, ['x', 'y', 'z']);
  await leader.node.close();
  assert.equal(turn.signal.aborted, true);
  await takeOver(others[0].node);
  const successor = await leaderOf(others);
  assert.equal(await successor.node.propose(bytes('next')), 4);
  for (const { node } of others) await node.close();
  return successor.id;
}

const store = memoryStore();
const [primary] = await Promise.all([
  loseLeader(PrimaryBackupNode, ['a', 'b'], { store, key: 'automatic' }),
  loseLeader(PrimaryBackupNode, ['a', 'b'], { store, key: 'manual', failover: 'manual' }, (node) => node.promote()),
  loseLeader(ZabNode, ['a', 'b', 'c']),
]);
const record = JSON.parse((await store.get('automatic')).text);
assert.deepEqual([record.format, record.primary, record.inSync], [1, primary, [primary]]);
hasFields(record, { epoch: 'number', copies: 'number', start: 'object', ends: 'array' });
await store.close();
done();
