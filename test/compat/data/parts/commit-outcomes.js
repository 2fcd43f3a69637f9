// Journals of participants that remember how finished transactions ended, in a checkpoint and in later records. There
// is one set for two-phase commit, one for Paxos Commit and one for three-phase commit.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { openFileJournal } from 'quorate/storage/file';
import { CommitNode, paxosCommit, threePhaseCommit, twoPhaseCommit } from 'quorate/transaction/commit';
import { MemoryNetwork } from 'quorate/transport/memory';
import { assertStored } from './support/stored-format.js';
import { keep, pause, same, temporary, until } from './support/tools.js';

const PARTICIPANTS = ['bank', 'stock'];
const NAMES = ['first', 'second', 'third'];
const TIMEOUTS = { prepareTimeoutMs: 60_000 };
const PROTOCOLS = {
  'two-phase': () => twoPhaseCommit(TIMEOUTS),
  paxos: () => paxosCommit({ ...TIMEOUTS, acceptors: ['shop'], leaderTimeoutMs: 120_000 }),
  'three-phase': () => threePhaseCommit(TIMEOUTS),
};

/** Opens the coordinator `shop` and both participants. A node takes a checkpoint while `wantsCheckpoint()` holds. */
function openAll(folder, protocolOf, prepare, wantsCheckpoint = () => false) {
  mkdirSync(folder, { recursive: true });
  const network = new MemoryNetwork();
  const open = async (id) => {
    const options = { directory: join(folder, id), cluster: 'outcomes', node: id, segmentBytes: 4096 };
    const journal = Object.assign(await openFileJournal(options), { wantedCheckpoint: wantsCheckpoint });
    const participant = { prepare, commit() {}, abort() {} };
    return CommitNode.open({ transport: network.transport(id), journal, protocol: protocolOf(), participant });
  };
  return Promise.all(['shop', ...PARTICIPANTS].map(open));
}

async function makeOne(folder, protocolOf) {
  let current;
  const nodes = await openAll(
    folder,
    protocolOf,
    () => 'yes',
    () => current === 'second',
  );
  for (current of NAMES) {
    same(await nodes[0].commit(current, PARTICIPANTS), 'committed', `the decision for ${current}`);
    await until('the transaction has ended', () => nodes.every((node) => node.status().waiting.length === 0));
    await pause(1500); // the participants learn that they may forget it, and the last records reach the disk
  }
}

export async function make(folder) {
  const live = temporary();
  await Promise.all(Object.entries(PROTOCOLS).map(([name, protocolOf]) => makeOne(join(live, name), protocolOf)));
  keep(live, folder);
  for (const name of ['two-phase', 'paxos']) assertStored(join(folder, name, 'bank'), [/\xa7outcome\xa9committed/]);
  return {};
}

export async function check(folder) {
  for (const [protocol, protocolOf] of Object.entries(PROTOCOLS)) {
    // A participant refuses a transaction that it has already finished.
    const [, bank] = await openAll(join(folder, protocol), protocolOf, () => 'no');
    same(await bank.outcome('other'), 'unknown', `${protocol}: the outcome of an unknown name`);
    for (const name of NAMES) {
      same(await bank.outcome(name), 'committed', `${protocol}: the outcome of ${name}`);
      same(await bank.commit(name, PARTICIPANTS), 'committed', `${protocol}: a retry of ${name} on another node`);
    }
  }
}
