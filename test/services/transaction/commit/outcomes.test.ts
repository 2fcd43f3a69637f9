import { describe, expect, it, vi } from 'vitest';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.ts';
import { outcomeOf, recordOutcome, recordWitnessed } from '../../../../src/services/transaction/commit/outcomes.ts';
import { Cluster } from './cluster.ts';
import { recover } from './journal-fixtures.ts';

const participants = ['a', 'b'];
const never = (): Promise<never> => new Promise(() => {});

/** Opens four nodes, of which `c` commits the transaction `t`. */
async function afterCommit(protocol: AnyCommitProtocol) {
  const cluster = new Cluster();
  const open = (id: string) => cluster.open(id, { protocol });
  const [a, b, c, d] = await Promise.all([open('a'), open('b'), open('c'), open('d')]);
  expect(await cluster.within(5000, c.commit('t', participants))).toBe('committed');
  return { cluster, open, a, b, c, d };
}

describe.each<AnyCommitProtocol>([twoPhaseCommit(), threePhaseCommit(), paxosCommit({ acceptors: ['a', 'b', 'c'] })])(
  'in $name',
  (protocol) => {
    it('a retry on another node learns of the commit from one restarted participant', async () => {
      const { cluster, open, a, b, c, d } = await afterCommit(protocol);
      for (const node of [a, b, c]) await cluster.crash(node);
      await open('a');
      expect(await cluster.within(5000, d.commit('t', participants))).toBe('committed');
      expect(cluster.ledgers.a!.calls).toEqual(['prepare t', 'commit t']);
    });

    it('a retry that reaches no other node has an unknown outcome', async () => {
      const { cluster, a, b, c, d } = await afterCommit(protocol);
      for (const node of [a, b, c]) await cluster.crash(node);
      await expect(cluster.within(11_000, d.commit('t', participants))).rejects.toMatchObject({ outcome: 'unknown' });
    });

    it('`outcome` tells commits, aborts and unknown names apart, and starts nothing', async () => {
      const { cluster, a, c, d } = await afterCommit(protocol);
      expect(await Promise.all([a, c, d].map((node) => node.outcome('t')))).toEqual([
        'committed',
        'committed',
        'unknown',
      ]);
      expect(await cluster.within(100, c.outcome('u'))).toBe('unknown');
      expect(cluster.ledgers.a!.calls).toHaveLength(2);
      cluster.ledgers.a!.vote = 'no';
      await cluster.within(5000, c.commit('u', participants));
      expect(await c.outcome('u')).toBe('aborted');
    });

    it("a checkpoint keeps a participant's finished commits", async () => {
      const { cluster } = await afterCommit(protocol);
      const { state } = await recover(cluster.journals.a!, protocol, 'a');
      const restored = protocol.initialState('a');
      for (const record of protocol.recordsOf(state)) protocol.replay(restored, protocol.parseRecord(record));
      expect(protocol.outcome!(restored, 't')).toBe('committed');
    });
  },
);

it('`outcome` does not report a commit before it is durable', async () => {
  const { cluster, c } = await afterCommit(twoPhaseCommit());
  vi.spyOn(cluster.journals.c!, 'append').mockImplementation(never);
  await cluster.within(100, c.commit('u', participants));
  expect(await cluster.within(100, c.outcome('u'))).toBe('open');
});

it('two-phase commit aborts at the timeout if all participants are still preparing', async () => {
  const { cluster, c } = await afterCommit(twoPhaseCommit());
  for (const id of participants) cluster.ledgers[id]!.prepare = never as never;
  expect(await cluster.within(5600, c.commit('u', participants))).toBe('aborted');
});

it("a node remembers a limited number of other nodes' outcomes, which never evict its own", () => {
  const outcomes = {};
  recordOutcome(outcomes, 'own', 'committed');
  for (let n = 0; n < 20_000; n++) recordWitnessed(outcomes, `t${n}`, 'committed');
  expect(['own', 't9999', 't10000'].map((name) => outcomeOf(outcomes, name))).toEqual([
    'committed',
    undefined,
    'committed',
  ]);
});

it('a no vote aborts without waiting for a slow participant, even if the voter was read-only in an earlier transaction', async () => {
  const { cluster, c } = await afterCommit(twoPhaseCommit());
  cluster.ledgers.a!.vote = 'read-only';
  await cluster.within(5000, c.commit('u', participants));
  cluster.ledgers.a!.vote = 'no';
  cluster.ledgers.b!.prepare = never as never;
  expect(await cluster.within(1100, c.commit('v', participants))).toBe('aborted');
});

it('an acceptor of Paxos Commit remembers an abort that a ballot chose', async () => {
  const { cluster, c, d } = await afterCommit(paxosCommit({ acceptors: ['a', 'b', 'c'] }));
  cluster.ledgers.a!.prepare = (() =>
    new Promise((resolve) => cluster.clock.after(6000, () => resolve('yes')))) as never;
  expect(await cluster.within(20_000, d.commit('u', participants))).toBe('aborted');
  expect(await c.outcome('u')).toBe('aborted');
});
