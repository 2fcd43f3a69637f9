// The journal of a CRDT replica that was restarted before it ever met its peer, and a session token that covers its
// incarnations.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { counter } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { SessionReplica } from 'quorate/session-token';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { assertStored } from './support/stored-format.js';
import { same } from './support/tools.js';

const MAX_RUNS = 100;
/** Once a token gets long, it marks the positions that its other positions imply. */
const COVERED_POSITION = /=00\.[1-9]/;
const END_OF_RUN = /\x05ended/;

async function open(network, folder, id, members = { a: null, b: null }) {
  const journal = await openFileJournal({ directory: join(folder, id), cluster: 'runs', node: id, segmentBytes: 4096 });
  const options = { members, shape: { visits: counter() }, compareEveryMs: 200 };
  return { journal, replica: await openMergeReplica({ ...options, transport: network.transport(id), journal }) };
}

export async function make(folder) {
  let token;
  let runs = 0;
  for (; runs < MAX_RUNS && !COVERED_POSITION.test(token); runs++) {
    const members = runs === 0 ? undefined : { a: null }; // closing waits 3 s for an absent peer
    const { replica, journal } = await open(new MemoryNetwork(), folder, 'a', members);
    ({ token } = await new SessionReplica(replica).run(token, () => replica.data.visits.add(1)));
    await replica.close();
    await journal.close();
  }
  assert.match(token, COVERED_POSITION);
  assertStored(folder, [END_OF_RUN]);
  return { token, runs };
}

export async function check(folder, { token, runs }) {
  const network = new MemoryNetwork();
  const [{ replica }] = await Promise.all(['b', 'a'].map((id) => open(network, folder, id)));
  const { value } = await new SessionReplica(replica, { timeoutMs: 45_000 }).run(
    token,
    () => replica.data.visits.value,
  );
  same(value, runs, 'the counter that the session reads on a new replica');
}
