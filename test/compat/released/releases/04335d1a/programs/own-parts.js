// A log on the user's own parts: a route that delivers but sets no status, and a state that lives in a database.
import assert from 'node:assert/strict';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal, MemoryStore } from 'quorate/storage/memory';
import { createTransport } from 'quorate/transport/custom';
import { bytes, done, text, until } from '../../../program-support/tools.js';

const members = { a: null, b: null, c: null };
const servers = Object.keys(members).map((id) => ({ id, store: new MemoryStore(), rows: new Map() }));
const transports = new Map();
const log = () => {};

function send(packet, to) {
  transports.get(to.id).receive(packet);
  return new Response(null, { status: 404 }); // what Koa answers if a route sets no body
}

function open({ id, store, rows }) {
  const transport = createTransport({ id, send, log });
  transports.set(id, transport);
  const stateMachine = {
    apply: (commands) => commands.map(({ index, data }) => rows.set(index, text(data)).size),
    snapshot: () => [],
    restore() {},
  };
  return RaftNode.open({ transport, journal: new MemoryJournal({ store }), stateMachine, members, log });
}

for (const count of [1, 2]) {
  const nodes = await Promise.all(servers.map(open));
  const leader = await until('a leader', () => nodes.find((node) => node.status().role === 'leader'));
  assert.equal(await leader.propose(bytes('row')), count);
  for (const node of nodes) await node.read().then(() => node.snapshot());
  const { id, problems } = leader.status();
  const { peers } = transports.get(id).status();
  assert.equal(peers.filter(({ connected }) => connected).length, 2);
  assert.ok(problems.every(({ reason }) => reason !== 'no-majority'));
  for (const part of [...nodes, ...transports.values()]) await part.close();
}
done();
