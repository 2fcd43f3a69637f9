import { expect, it, vi } from 'vitest';
import type { QuorateError } from '../../../src/core/errors.ts';
import { ForwardedProposals } from '../../../src/host/forwarding/forwarded-proposals.ts';
import type { OnReceipt } from '../../../src/host/forwarding/forwarding.ts';
import type { Ballot } from '../../../src/paxos/ballot.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const command = Uint8Array.of(1);

/** A Multi-Paxos follower that has forwarded a command to the leader `a`. `outcome` is a result or an error code. */
function follower() {
  const clock = new VirtualClock();
  const log = { index: 0, checkSize() {}, onResults(_entries: unknown[], _results: unknown[]) {} };
  let onReceipt: OnReceipt;
  const queue = {
    propose(proposal: { onSend(leader: string): void; onReceipt: OnReceipt }) {
      proposal.onSend('a');
      ({ onReceipt } = proposal);
      return new Promise(() => {});
    },
  };
  const protocol = {
    state: { currentTerm: 9 },
    removal: { isRemoved: false },
    ballotOf: ({ ballot }: { ballot: Ballot }) => ballot,
  };
  const options = { clock, callTimeoutMs: 1000 };
  const proposals = new ForwardedProposals(options as never, queue as never, log as never, vi.fn(), protocol as never);
  const outcome = proposals
    .propose(command, undefined, { followsLeader: false })
    .catch(({ code }: QuorateError) => code);
  const receipt = (term: number, index: number): void => onReceipt({ term, index }, () => {}, 0);
  const apply = (round: number, proposer: string): void =>
    log.onResults(
      [{ type: 'command', index: ++log.index, ballot: { round, proposer }, data: command }],
      [`of ${proposer}`],
    );
  return { outcome, receipt, apply };
}

it.each(['before', 'after'])(
  "a proposal is replaced by another proposer's equal command in the same round, if its receipt comes %s that",
  async (order) => {
    const { outcome, receipt, apply } = follower();
    if (order === 'before') receipt(1, 1);
    apply(1, 'b');
    if (order === 'after') receipt(1, 1);
    expect(await outcome).toBe('replaced');
  },
);

it('a proposal resolves if its entry is chosen after an entry of a higher ballot', async () => {
  const { outcome, receipt, apply } = follower();
  receipt(1, 2);
  apply(2, 'b');
  apply(1, 'a');
  expect(await outcome).toBe('of a');
});
