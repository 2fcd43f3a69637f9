// The state is in the user's database, so `restore` has no need for the snapshot.
import assert from 'node:assert/strict';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import { bytes, done } from '../../../program-support/tools.js';

const rows = new Set();
const apply = (commands) => commands.map(({ index }) => rows.add(index).size);
const withPlaceholder = { apply, snapshot: () => [Buffer.from('{}')], restore() {} };
const onlyIfEmpty = {
  apply,
  snapshot: () => [Uint8Array.from(rows)],
  async restore(chunks) {
    if (rows.size > 0) return;
    for await (const chunk of chunks) for (const row of chunk) rows.add(row);
  },
};

for (const stateMachine of [withPlaceholder, onlyIfEmpty]) {
  const store = new MemoryStore();
  rows.clear();
  for (const count of [1, 2, 3]) {
    const parts = { transport: new MemoryNetwork().transport('a'), journal: new MemoryJournal({ store }) };
    const node = await RaftNode.open({ ...parts, stateMachine, members: { a: null }, log() {} });
    await node.ready();
    assert.equal(await node.propose(bytes('row')), count);
    await node.snapshot();
    await node.close();
  }
}
done();
