import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { create, parseMessage, type ZabState } from '../../../src/entries/zab.ts';
import type { ElectionMessage } from '../../../src/replication/zab/messages.ts';
import { hasDefaultSeeds, namingSeed } from '../../host/seeds.ts';
import { SMALL_LIMITS, RandomInputs, type ElectionMessages } from '../../raft/random-inputs.ts';
import { seedsFor } from '../../support/budget.ts';
import { Server } from './script.ts';

type Messages = ElectionMessages<ElectionMessage, ZabState>;

/** Generates plausible election messages, biased towards letting this server advance. */
const likelyMessages: Messages = ({ election, log, currentTerm }, term, below) => {
  const zxid = { epoch: below(term + 1), index: below(log.lastIndex + 2) };
  const round = Math.max(0, election.round + below(3) - 1);
  const state = (['looking', 'following', 'leading'] as const)[below(3)]!;
  const agreed = { type: 'notification', round: election.round, state: 'looking', leader: 'a', ...zxid } as const;
  const info = { type: 'followerInfo', acceptedEpoch: term } as const;
  const ack = { type: 'ackEpoch', newEpoch: currentTerm, ...zxid } as const;
  return [
    ...[agreed, info, ack].flatMap((message) => [message, message, message, message]),
    { type: 'notification', round, state, leader: 'abcx'[below(4)]!, ...zxid },
    { type: 'leaderInfo', newEpoch: term + below(2), isHandover: below(2) === 0, ...zxid },
    { type: 'observerInfo' },
  ];
};

/** The plausible messages, with extreme numbers and unknown servers in some fields. */
const forgedMessages: Messages = (state, term, below) =>
  likelyMessages(state, term, below).map((message) => {
    const fields = Object.entries(message).map(([name, value]: [string, unknown]) => {
      if (below(6) > 0) return [name, value];
      if (name === 'leader') return [name, `stranger${below(1e6)}`];
      return [name, typeof value === 'number' ? [0, 2 ** 32, 2 ** 52][below(3)] : value];
    });
    return Object.fromEntries(fields) as ElectionMessage;
  });

function run(
  seed: number,
  messages: Messages,
  look: (state: ZabState) => void,
): ReturnType<RandomInputs<ElectionMessage, ZabState>['drive']> {
  const { machine, options } = new Server('a', { ...SMALL_LIMITS, seed, log: [1, 1, 1, 1], committed: 4 });
  const inputs = new RandomInputs(seededRandom(seed), () => machine.state(), messages);
  return inputs.drive(machine, { copy: (state) => create(options, state), look });
}

describe('a Zab machine', () => {
  it('behaves identically when resumed from a copy of its state, at any step and in any role', () => {
    const roles = new Set<string>();
    for (const seed of seedsFor(12, 30)) namingSeed(run)(seed, likelyMessages, ({ role }) => roles.add(role));
    if (!hasDefaultSeeds) return;
    expect([...roles].sort()).toEqual(['elected', 'follower', 'joining', 'leader', 'looking', 'prospective']);
  });

  it('keeps its state bounded and sends only parseable messages under forged input', () => {
    for (const seed of seedsFor(6, 30)) {
      const done = namingSeed(run)(seed, forgedMessages, ({ votes, election }) => {
        expect(['a', 'b', 'c']).toEqual(expect.arrayContaining(Object.keys(votes)));
        expect(JSON.stringify(election).length).toBeLessThan(300);
      });
      const sent = done.flat().flatMap(({ messages }) => messages.map(({ message }) => message as ElectionMessage));
      for (const message of sent.filter(({ type }) => /notification|Info|Epoch/.test(type))) {
        expect(parseMessage(message), `seed ${seed}`).toEqual(message);
      }
    }
  });

  it('does not accumulate state for a thousand non-members that claim to lead', () => {
    const a = new Server('a', { log: [1] });
    for (let stranger = 0; stranger < 1000; stranger++) {
      a.vote(`s${stranger}`, `s${stranger}`, { state: 'leading' });
      a.timeOut();
    }
    expect(JSON.stringify(a.state)).not.toMatch(/"s\d\d?"/);
  });
});
