// One server of scenarios/logs.mjs: a member of a log of each protocol, all on one transport and one journal.
import { connectStore } from 'quorate/coordination/node';
import { systemClock as clock } from 'quorate/core';
import { openRequests } from 'quorate/host';
import { withSessions } from 'quorate/host/sessions';
import { MultiPaxosNode } from 'quorate/paxos';
import { PrimaryBackupNode } from 'quorate/primary-backup';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { openTcpTransport } from 'quorate/transport/tcp';
import { ZabNode } from 'quorate/zab';
import { serve, SHORT_LOG } from './member.js';
import { settings } from './ipc.js';

const { id, directory, members, secret, logs, storeMembers } = settings;
const [host, port] = members[id].split(':');

/** Remembers which commands were applied, and how often. */
class Applied {
  ids = [];
  apply(commands) {
    return commands.map(({ data }) => this.ids.push(Buffer.from(data).toString()));
  }
  snapshot() {
    return [Buffer.from(JSON.stringify(this.ids))];
  }
  async restore(chunks) {
    const pieces = [];
    for await (const chunk of chunks) pieces.push(chunk);
    this.ids = JSON.parse(Buffer.concat(pieces).toString());
  }
}

const LIKE_RAFT = { forwardProposals: true, snapshotChunkBytes: 4096 };
const OPEN = {
  'multi-paxos': (options) => MultiPaxosNode.open(options),
  raft: (options) => RaftNode.open({ ...options, ...LIKE_RAFT }),
  zab: (options) => ZabNode.open({ ...options, ...LIKE_RAFT }),
  async 'primary-backup'(options) {
    const store = await connectStore({ members: storeMembers });
    // With minInSync there is always a successor, even when a busy machine makes the backups lag.
    return PrimaryBackupNode.open({ ...options, ...LIKE_RAFT, store, key: 'primary', minInSync: 2 });
  },
};

const transport = await openTcpTransport({ id, cluster: 'mixed', listen: { host, port: Number(port) }, secret });
const journal = await openFileJournal({ directory, cluster: 'mixed', node: id, segmentBytes: 65_536 });
const nodes = {};
const states = {};
for (const log of logs) {
  states[log] = new Applied();
  const stateMachine = withSessions(states[log]);
  nodes[log] = await OPEN[log]({
    group: `on-${log}`,
    transport,
    journal,
    members,
    stateMachine,
    ...SHORT_LOG,
    snapshotEveryEntries: 40,
  });
}

const applied = (log) => nodes[log].read().then(() => states[log].ids);

/** Adds a learner and removes it. */
async function changeMembers(log) {
  await nodes[log].changeMembers({ type: 'add', member: { id: 'x', address: null }, as: 'learner' });
  await nodes[log].changeMembers({ type: 'remove', member: 'x' });
  return nodes[log].status().members;
}

async function stop() {
  await Promise.all(Object.values(nodes).map((node) => node.stop?.() ?? node.close()));
  await journal.close();
  await transport.close();
}

openRequests(transport.channel('clients'), {
  clock,
  handler: async ({ log, command }, { signal }) =>
    command === undefined ? (await applied(log)).length : nodes[log].propose(command, { signal }),
});
serve({ nodes, transport, stop, questions: { applied, changeMembers } });
