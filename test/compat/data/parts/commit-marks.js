// Journals that record the use of a decision log (two-phase commit), and an abort after a timeout (Paxos Commit).
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryJournal } from 'quorate/storage/memory';
import {
  CommitNode,
  DecisionTable,
  paxosCommit,
  replicatedDecisions,
  twoPhaseCommit,
} from 'quorate/transaction/commit';
import { MemoryNetwork } from 'quorate/transport/memory';
import { assertStored } from './support/stored-format.js';
import { keep, never, pause, same, temporary, until } from './support/tools.js';

const PARTICIPANTS = ['bank', 'stock'];

/**
 * Opens the coordinator `shop` and both participants.
 * @param overrides - methods of the participants, by id
 */
function openAll(folder, protocolOf, overrides = {}) {
  mkdirSync(folder, { recursive: true });
  const network = new MemoryNetwork();
  const open = async (id) => {
    const journal = await openFileJournal({
      directory: join(folder, id),
      cluster: 'marks',
      node: id,
      segmentBytes: 4096,
    });
    const participant = { prepare: () => 'yes', commit() {}, abort() {}, ...overrides[id] };
    const node = await CommitNode.open({
      transport: network.transport(id),
      journal,
      protocol: protocolOf(id),
      participant,
    });
    node.on('problem', () => {});
    return node;
  };
  return Promise.all(['shop', ...PARTICIPANTS].map(open));
}

async function makeTwoPhase(folder) {
  const table = new DecisionTable();
  const transport = new MemoryNetwork().transport('shop');
  const log = await RaftNode.open({
    transport,
    journal: new MemoryJournal(),
    members: { shop: null },
    stateMachine: table,
    forwardProposals: true,
  });
  const protocolOf = (id) =>
    twoPhaseCommit({
      coordinators: ['shop'],
      prepareTimeoutMs: 600_000,
      ...(id === 'shop' && { decisions: replicatedDecisions(log, table) }),
    });
  const [shop, bank] = await openAll(folder, protocolOf, { stock: { prepare: never } });
  shop.commit('in-doubt', PARTICIPANTS).catch(() => {});
  await until('the bank has voted', () => bank.status().waiting.length > 0);
}

async function makePaxos(folder) {
  let finishPreparing;
  const vote = new Promise((resolve) => (finishPreparing = resolve));
  const protocolOf = () => paxosCommit({ acceptors: ['shop'], prepareTimeoutMs: 500 });
  const nodes = await openAll(folder, protocolOf, { stock: { prepare: () => vote } });
  same(await nodes[0].commit('late', PARTICIPANTS), 'aborted', 'the decision after a timeout');
  finishPreparing('yes');
  await until('the transaction has ended', () => nodes.every((node) => node.status().waiting.length === 0));
}

export async function make(folder) {
  const live = temporary();
  await makeTwoPhase(join(live, 'two-phase'));
  await makePaxos(join(live, 'paxos'));
  await pause(1000); // the last records reach the disk
  keep(live, folder);
  assertStored(join(folder, 'two-phase'), ['usedLog']);
  assertStored(join(folder, 'paxos'), [/\xa7aborted\xa4late/]);
  return {};
}

export async function check(folder) {
  const [shop] = await openAll(join(folder, 'paxos'), () => paxosCommit({ acceptors: ['shop'] }));
  same(await shop.commit('late', PARTICIPANTS), 'aborted', 'the decision for a retry');

  const aborted = [];
  const bank = { prepared: () => ['in-doubt'], abort: (name) => void aborted.push(name) };
  await openAll(join(folder, 'two-phase'), () => twoPhaseCommit(), { bank });
  await pause(3000); // without the mark, the coordinator presumes an abort as soon as the bank asks
  same(aborted, [], 'transactions that were aborted without asking the decision log');
}
