import { describe, expect, it } from 'vitest';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
} from '../../../../src/entries/transaction/commit.ts';
import { groupChannelName } from '../../../../src/host/driver/group.ts';
import { openRequests } from '../../../../src/host/requests/request.ts';
import { openAll, type Cluster } from './cluster.ts';

const participants = ['a', 'b'];
const retry = { retry: true };
const NO_RECORD = { code: 'commit-unknown', outcome: 'unknown' };

const callsFor = (cluster: Cluster, id: string): string[] =>
  cluster.ledgers[id]!.calls.filter((call) => call.endsWith(' t'));

describe.each<AnyCommitProtocol>([twoPhaseCommit(), threePhaseCommit(), paxosCommit({ acceptors: ['a', 'b', 'c'] })])(
  'a call with `retry` in $name',
  (protocol) => {
    it('learns of a commit from one restarted participant', async () => {
      const { cluster, open, a, b, c, d } = await openAll(protocol);
      await cluster.within(5000, c.commit('t', participants));
      for (const node of [a, b, c]) await cluster.crash(node);
      const answer = d.commit('t', participants, retry);
      expect(await cluster.within(1000, answer)).toBe('open');
      await open('a');
      expect(await cluster.within(1000, answer)).toBe('committed');
    });

    it('learns of an abort from a participant that had prepared', async () => {
      const { cluster, c, d } = await openAll(protocol);
      cluster.ledgers.b!.vote = 'no';
      await cluster.within(5000, c.commit('t', participants));
      expect(await cluster.within(100, d.commit('t', participants, retry))).toBe('aborted');
    });

    it('waits for participants that are in doubt after a crash of all nodes', async () => {
      const { cluster, open, a, b, c, d } = await openAll(protocol);
      c.commit('t', participants).catch(() => {});
      await cluster.clock.run(1.5);
      for (const node of [c, a, b]) await cluster.crash(node);
      for (const id of participants) await open(id);
      const answer = d.commit('t', participants, retry);
      expect(await cluster.within(400, answer)).toBe('open');
      await open('c');
      const decision = await cluster.within(9000, answer);
      expect(decision).toBe(cluster.ledgers.a!.committed.has('t') ? 'committed' : 'aborted');
    });

    it('starts nothing if no node has a record, so that a first call can follow', async () => {
      const { cluster, c } = await openAll(protocol);
      await expect(cluster.within(100, c.commit('t', participants, retry))).rejects.toMatchObject(NO_RECORD);
      expect(callsFor(cluster, 'a')).toEqual([]);
      expect(await cluster.within(100, c.commit('t', participants))).toBe('committed');
    });

    it('times out while a participant is unreachable, and then stops asking', async () => {
      const { cluster, b, c } = await openAll(protocol);
      await cluster.crash(b);
      await expect(cluster.within(11_000, c.commit('t', participants, retry))).rejects.toMatchObject({
        code: 'timeout',
        outcome: 'unknown',
      });
      let requests = 0;
      const channel = cluster.network.transport('b').channel(groupChannelName(protocol.name, 'operator'));
      openRequests(channel, { clock: cluster.clock, handler: () => requests++ });
      await cluster.clock.run(1000);
      expect(requests).toBe(0);
    });
  },
);

it('a two-phase coordinator reports an abort if one participant prepares after a forgetful one has refused', () => {
  const protocol = twoPhaseCommit();
  const machine = protocol.create('c', protocol.initialState('c'));
  const about = { transaction: 't', attempt: 5 };
  machine.step({ type: 'command', command: { type: 'commit', ...about, participants } }, 0);
  const refusal = { type: 'vote', ...about, vote: 'no', outcome: 'unknown', forgetful: true } as const;
  machine.step({ type: 'message', from: 'a', message: refusal }, 0);
  machine.step({ type: 'message', from: 'b', message: { type: 'vote', ...about, vote: 'yes' } }, 0);
  expect(machine.take().outputs).toMatchObject([{ output: { type: 'decided', decision: 'aborted' } }]);
});
