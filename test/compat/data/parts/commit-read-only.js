// Journals of an open Paxos Commit transaction. The read-only voter `stock` has stored the decision, and `bank` has not
// finished its commit.
import { join } from 'node:path';
import { openFileJournal } from 'quorate/storage/file';
import { CommitNode, paxosCommit } from 'quorate/transaction/commit';
import { MemoryNetwork } from 'quorate/transport/memory';
import { assertStored } from './support/stored-format.js';
import { keep, never, same, temporary, until } from './support/tools.js';

const PARTICIPANTS = ['bank', 'stock'];

async function open(network, folder, id, commit) {
  const journal = await openFileJournal({ directory: join(folder, id), cluster: 'read-only', node: id });
  const protocol = paxosCommit({ acceptors: ['shop'] });
  const participant = { prepare: () => (id === 'stock' ? 'read-only' : 'yes'), commit, abort() {} };
  return { journal, node: await CommitNode.open({ transport: network.transport(id), journal, protocol, participant }) };
}

export async function make(folder) {
  const [network, live] = [new MemoryNetwork(), temporary()];
  const [shop, , stock] = await Promise.all(['shop', ...PARTICIPANTS].map((id) => open(network, live, id, never)));
  same(await shop.node.commit('order', PARTICIPANTS), 'committed', 'the decision');
  await until('the read-only voter has the decision', async () => (await stock.node.outcome('order')) === 'committed');
  await stock.node.close();
  await stock.journal.close();
  keep(live, folder);
  assertStored(join(folder, 'stock'), ['read-only', 'ended', 'committed']);
  return {};
}

export async function check(folder) {
  const network = new MemoryNetwork();
  const committed = [];
  const reopen = async (id) => (await open(network, folder, id, (name) => void committed.push([id, name]))).node;
  const stock = await reopen('stock');
  same(await stock.outcome('order'), 'committed', 'the outcome that the read-only voter knows on its own');
  const [shop] = await Promise.all(['shop', 'bank'].map(reopen));
  await until('the bank has committed', () => committed.length > 0);
  same(await shop.commit('order', PARTICIPANTS, { retry: true }), 'committed', 'the decision for a retry');
  same(committed, [['bank', 'order']], 'the commits');
}
