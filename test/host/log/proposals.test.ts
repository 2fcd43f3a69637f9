import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Proposals } from '../../../src/host/log/proposals.ts';

/** Wraps `Proposals`, with the test acting as the protocol machine. */
class ProposalsHarness {
  readonly clock = new VirtualClock();
  /** The number of batches submitted to the machine, which is also the last batch id. */
  asked = 0;
  /** The rejection reasons of the proposals. */
  readonly ends: unknown[] = [];
  readonly proposals = new Proposals<string>({
    clock: this.clock,
    timeoutMs: 100,
    maxBytes: 1000,
    bytesOf: ({ length }) => length,
    nextId: () => ++this.asked,
    submit: () => {},
  });

  propose(bytes = 1): void {
    this.proposals.propose(new Uint8Array(bytes)).catch((error: unknown) => this.ends.push(error));
  }

  /** Proposes a command, and accepts it at this index and term. */
  async proposeAt(index: number, term: number): Promise<void> {
    this.propose();
    await this.clock.run(0);
    this.proposals.accepted(this.asked, index, term);
  }
}

it('a proposal fails with `proposal-lost` when a later proposal gets its log index', async () => {
  const node = new ProposalsHarness();
  await node.proposeAt(7, 1);
  await node.proposeAt(7, 3);
  await node.clock.run(0);
  expect(node.ends).toMatchObject([{ code: 'proposal-lost', outcome: 'unknown' }]);
});

it('installing a snapshot rejects only the proposals up to the snapshot index with `proposal-lost`', async () => {
  const node = new ProposalsHarness();
  await node.proposeAt(7, 1);
  await node.proposeAt(8, 1);
  node.proposals.overtaken(7);
  await node.clock.run(0);
  expect(node.ends).toMatchObject([{ code: 'proposal-lost', outcome: 'unknown' }]);
});

it('a proposal is rejected without being submitted if its node closes in the same tick', async () => {
  const node = new ProposalsHarness();
  node.propose();
  node.proposals.close('closed');
  await node.clock.run(0);
  expect([node.ends, node.asked]).toEqual([['closed'], 0]);
});

it('proposals in one tick may total `maxBytes`, but no more', async () => {
  const node = new ProposalsHarness();
  for (const bytes of [400, 600]) node.propose(bytes);
  await node.clock.run(0);
  expect(node.ends).toEqual([]);
  for (const bytes of [400, 601]) node.propose(bytes);
  await node.clock.run(0);
  expect(node.ends).toMatchObject([{ code: 'overloaded', outcome: 'failed' }]);
});

it('a proposal that is already in the log stays pending after a late `not-leader` refusal', async () => {
  const node = new ProposalsHarness();
  await node.proposeAt(7, 1);
  node.proposals.refused(node.asked, () => new QuorateError('not-leader', 'too late'));
  await node.clock.run(0);
  expect(node.ends).toEqual([]);
});

it('a refused proposal is not tracked again if a late acceptance arrives', async () => {
  const node = new ProposalsHarness();
  node.propose();
  await node.clock.run(0);
  node.proposals.refused(node.asked, () => new QuorateError('not-leader', 'another node leads'));
  node.proposals.accepted(node.asked, 7, 1);
  expect(node.proposals.size).toBe(0);
});

it('proposal statistics record the latency of applied proposals, and count all others as failed', async () => {
  const node = new ProposalsHarness();
  const { proposals } = node;
  await node.proposeAt(1, 1);
  await node.proposeAt(2, 1);
  await node.proposeAt(3, 1);
  await node.clock.run(20);
  proposals.applied(1, 1, 'result', node.clock.now());
  proposals.applied(2, 2, 'of another leader', node.clock.now());
  expect([proposals.failed, proposals.size]).toEqual([1, 1]);
  node.propose(600);
  node.propose(600); // one too many
  await node.clock.run(0);
  expect(proposals.failed).toBe(2);
  proposals.refused(node.asked, () => new QuorateError('refused', 'refused'));
  await node.clock.run(100); // the third one times out
  expect(proposals.failed).toBe(4);
  expect(proposals.seconds.status()).toMatchObject({ count: 1, sum: 0.02 });
});

it('the first proposal in a tick is accepted even if it exceeds `maxBytes`', async () => {
  const node = new ProposalsHarness();
  node.propose(1001);
  await node.clock.run(0);
  expect([node.ends, node.proposals.open]).toEqual([[], 1]);
});
