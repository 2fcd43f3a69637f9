// `outcome` reads a decision without starting a transaction, and a retry on another node gets the true outcome.
import assert from 'node:assert/strict';
import { MemoryJournal } from 'quorate/storage/memory';
import { CommitNode, paxosCommit, twoPhaseCommit } from 'quorate/transaction/commit';
import { MemoryNetwork } from 'quorate/transport/memory';
import { done, until } from '../../../program-support/tools.js';

const PARTICIPANTS = ['bank', 'stock'];
const TIMEOUTS = { prepareTimeoutMs: 60_000 };

for (const protocolOf of [
  () => twoPhaseCommit(TIMEOUTS),
  () => paxosCommit({ ...TIMEOUTS, acceptors: ['shop'], leaderTimeoutMs: 120_000 }),
]) {
  const network = new MemoryNetwork();
  const open = (id) => {
    const seen = new Set(['bad']);
    const participant = {
      prepare: (name) => (seen.has(name) ? 'no' : (seen.add(name), 'yes')),
      commit() {},
      abort() {},
    };
    return CommitNode.open({
      transport: network.transport(id),
      journal: new MemoryJournal(),
      protocol: protocolOf(),
      participant,
    });
  };
  const nodes = await Promise.all(['shop', ...PARTICIPANTS].map(open));
  const [shop, bank] = nodes;
  for (const [name, decision] of Object.entries({ good: 'committed', bad: 'aborted' })) {
    assert.equal(await shop.outcome(name), 'unknown');
    assert.equal(await shop.commit(name, PARTICIPANTS), decision);
    assert.equal(await shop.outcome(name), decision);
  }
  await until('the bank knows the outcome', async () => (await bank.outcome('good')) === 'committed');
  assert.equal(await bank.commit('good', PARTICIPANTS), 'committed');
  await Promise.all(nodes.map((node) => node.close()));
}
done();
