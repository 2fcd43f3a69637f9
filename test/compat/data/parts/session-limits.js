// Session limits other than the defaults, in the log and in a snapshot: of `withSessions`, and of a replicated state.
import { join } from 'node:path';
import { openSession, sessionLimits, withSessions } from 'quorate/host/sessions';
import { RaftNode } from 'quorate/raft';
import { counter, defineState, openClient, openReplica } from 'quorate/state';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { holds, keep, KEEP_MS, same, temporary, until } from './support/tools.js';

const STATE_LIMITS = { maxSessions: 50, sessionTimeoutMs: KEEP_MS };
const LIMITS = { ...STATE_LIMITS, maxOutstanding: 5, maxResultBytes: 300 };
const LOGS = ['log', 'snapshot'];
const MEMBERS = ['a', 'b'];
const visits = defineState({ count: counter() }, { visit: ({ count }) => count.add(1) }, {});

const journalOf = (folder, node) => openFileJournal({ directory: join(folder, node), cluster: 'limits', node });

async function openLog(folder, id) {
  const stateMachine = withSessions({
    apply: (commands) => commands.map(() => 'done'),
    snapshot: () => [],
    restore() {},
  });
  const [transport, journal] = [new MemoryNetwork().transport(id), await journalOf(folder, id)];
  const node = await RaftNode.open({ transport, journal, stateMachine, members: { [id]: null }, trailingEntries: 0 });
  await node.ready();
  return { node, stateMachine };
}

async function openMember(network, folder, id) {
  const options = { transport: network.transport(id), journal: await journalOf(folder, id), state: visits };
  return openReplica({ ...options, ...STATE_LIMITS, members: { a: null, b: null }, trailingEntries: 0 });
}

const clientOf = (network) => openClient({ transport: network.transport('client'), members: MEMBERS, state: visits });

async function makeLog(live, folder, id) {
  const { node } = await openLog(live, id);
  await node.propose(sessionLimits(LIMITS));
  await (await openSession(node)).propose(Uint8Array.of(1));
  if (id === 'snapshot') await node.snapshot();
  keep(join(live, id), join(folder, id));
}

/** `a` has a snapshot. `b` has only the log, and lacks the last entry, so that `a` wins the next election. */
async function makeState(live, folder) {
  const network = new MemoryNetwork();
  const [a] = await Promise.all(MEMBERS.map((id) => openMember(network, live, id)));
  await until('the limits are set', () => a.status().sessions.limits.maxSessions === STATE_LIMITS.maxSessions);
  const { state } = clientOf(network);
  await state.visit();
  await a.node.snapshot();
  keep(join(live, 'b'), join(folder, 'b'));
  await state.visit();
  keep(join(live, 'a'), join(folder, 'a'));
}

export async function make(folder) {
  const live = temporary();
  await Promise.all([...LOGS.map((id) => makeLog(live, folder, id)), makeState(live, folder)]);
  return {};
}

async function checkLog(folder, id) {
  const { node, stateMachine } = await openLog(folder, id);
  same(await (await openSession(node)).propose(Uint8Array.of(2)), 'done', `${id}: the result of a new session`);
  holds(stateMachine.status(), { limits: LIMITS, sessions: 2 }, `${id}: the limits and sessions`);
}

/** A leader sets its limits if it finds others. So `a` is read before it can lead, and `b` only follows. */
async function checkState(folder) {
  const network = new MemoryNetwork();
  const a = await openMember(network, folder, 'a');
  holds(a.status().sessions.limits, STATE_LIMITS, 'the limits in the snapshot');
  const b = await openMember(network, folder, 'b');
  await b.ready();
  same(await clientOf(network).state.visit(), 3, 'the count after the visit of a new client');
  holds(b.status().sessions.limits, STATE_LIMITS, 'the limits in the log');
}

export async function check(folder) {
  await Promise.all([...LOGS.map((id) => checkLog(folder, id)), checkState(folder)]);
}
