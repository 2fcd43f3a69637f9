import { expect, vi } from 'vitest';
import type { Journal } from 'quorate/core';
import { openSession, type Proposer } from 'quorate/host/sessions';
import { MergeState } from 'quorate/merge';
import { VirtualClock } from 'quorate/testing';
import { checkpoint, pendingCheckpoint } from '../../../src/host/driver/checkpoint.ts';
import { recordChunks } from '../../../src/host/driver/record-checkpoints.ts';
import { OpenCalls } from '../../../src/host/requests/open-calls.ts';
import { bytes, Log } from '../../host/sessions/ledger.ts';
import { memberOf, MembershipHarness, runOf } from '../../replication/membership/machine-harness.ts';
import { nextTurn } from '../../support/next-turn.ts';
import type { Rows } from '../parts.ts';

export default {
  host: {
    async 'a call does not time out at the deadline of an earlier call with the same key'() {
      const [clock, reject] = [new VirtualClock(), vi.fn()];
      const calls = new OpenCalls(clock, 'the call', 100);
      const add = (key: string) =>
        calls.add(key, { deadline: calls.deadline(), resolve() {}, reject: () => reject(key) });
      for (const key of 'ab') add(key);
      await clock.run(60);
      calls.take('a');
      add('a');
      await clock.run(60);
      expect(reject.mock.calls).toEqual([['b']]);
    },

    async "a group's checkpoint stays pending when its previous checkpoint ends"() {
      const writes = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const write = vi.fn().mockReturnValueOnce(writes[0]!.promise).mockReturnValueOnce(writes[1]!.promise);
      const journal = { checkpoint: write } as object as Journal;
      const store = () => checkpoint(journal, 'g', recordChunks([]), { keepFrom: 0, carry: [] });
      const [first] = [store(), store()];
      writes[0]!.resolve();
      await first;
      await nextTurn();
      expect(pendingCheckpoint(journal, 'g')).toBeDefined();
    },
  },

  'host/sessions': {
    async 'an aborted attempt to reopen a session does not fail the next attempt'() {
      const [clock, log, reachable] = [new VirtualClock(0, 1.7e12), new Log('long ago'), Promise.withResolvers<void>()];
      const propose = vi.fn<Proposer['propose']>((command) => log.appendOne(command));
      const session = await openSession({ propose }, { clock, keepAlive: false });
      await log.append(log.close(session.number));
      propose.mockImplementationOnce((command) => log.appendOne(command)); // finds that the session has expired
      propose.mockImplementation((command) => reachable.promise.then(() => log.appendOne(command)));
      const controller = new AbortController();
      session.propose(bytes('x'), { signal: controller.signal }).catch(() => {});
      await clock.run(1);
      controller.abort();
      const next = Promise.allSettled([session.propose(bytes('y'))]);
      await clock.run(1);
      reachable.resolve();
      expect(await next).toEqual([{ status: 'fulfilled', value: '1: y' }]);
    },
  },

  'merge/replica': {
    'a restarted replica writes under another name than its earlier run'() {
      expect(new MergeState({}, { id: 'a' }).actor).not.toBe(new MergeState({}, { id: 'a' }).actor);
    },
  },

  membership: {
    "an accusation against a member's earlier process does not confirm a suspicion of its new process"() {
      const solo = new MembershipHarness().meet(...[...'bcdefg'].map((name) => memberOf(name)));
      solo.gossip('c', memberOf('b', { run: runOf(200), state: 'suspect' }), 'c');
      const failsAt = solo.machine.state().timers['suspect b']!;
      solo.gossip('d', memberOf('b', { state: 'suspect' }), 'd');
      expect(solo.machine.state().timers['suspect b']).toBe(failsAt);
      solo.gossip('d', memberOf('b', { run: runOf(200), state: 'suspect' }), 'd');
      expect(solo.machine.state().timers['suspect b']).toBeLessThan(failsAt);
    },
  },
} satisfies Rows;
