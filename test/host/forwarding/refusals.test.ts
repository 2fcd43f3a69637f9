import { expect, it, onTestFinished, vi } from 'vitest';
import { OverloadedError } from '../../../src/core/errors.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { BlockedCallers } from '../../../src/host/forwarding/blocked-callers.ts';
import { PositionedBody } from '../../../src/host/forwarding/forwarding-channel.ts';
import { Forwarding } from '../../../src/host/forwarding/forwarding.ts';
import { NotLeaderError } from '../../../src/host/log/log-errors.ts';

/** A follower whose leader `a` refuses every proposal. */
function refusedWith(error: Error) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const capacity = Promise.withResolvers<void>();
  const host = { propose: vi.fn(() => Promise.reject(error)), drained: vi.fn(() => capacity.promise) };
  const drained = vi.fn();
  const held: BlockedCallers = new BlockedCallers({ clock, isFull: () => follower.isOverloaded('a'), drained });
  const open = (id: string): Forwarding => {
    const options = { transport: network.transport(id), group: 'raft', clock, callTimeoutMs: 1000 };
    const forwarding = new Forwarding(options as never, held, host);
    onTestFinished(() => forwarding.close());
    return forwarding;
  };
  open('a').duplicates.leads(1);
  const follower = open('b');
  const propose = () =>
    follower.propose('a', new PositionedBody(Uint8Array.of(1), 1, 1)).catch((refusal: unknown) => refusal);
  return { clock, network, room: capacity, host, drained, follower, propose };
}

it.each(['c', null])(
  'a proposal forwarded to a former leader rejects with a `NotLeaderError` whose `leader` is %s',
  async (leader) => {
    const refusal = await refusedWith(new NotLeaderError(leader)).propose();
    expect(refusal).toBeInstanceOf(NotLeaderError);
    expect(refusal).toMatchObject({ leader, outcome: 'failed' });
  },
);

it.each(['answers', 'times out'])(
  'after an `overloaded` reply, a follower considers the leader overloaded until the leader %s',
  async (end) => {
    const { clock, room: capacity, host, drained, follower, propose } = refusedWith(new OverloadedError('the log', 1));
    for (let i = 0; i < 3; i++) expect(await propose()).toMatchObject({ code: 'overloaded' });
    await clock.run(900);
    expect(['a', 'c', null].map((id) => follower.isOverloaded(id))).toEqual([true, false, false]);
    expect(host.drained).toHaveBeenCalledOnce();
    if (end === 'answers') capacity.resolve();
    await clock.run(end === 'answers' ? 1 : 200);
    expect(follower.isOverloaded('a')).toBe(false);
    expect(drained).toHaveBeenCalledOnce();
  },
);

it('a forwarded proposal is not proposed again if its duplicate arrives just after the reply', async () => {
  const { clock, network, host } = refusedWith(new NotLeaderError(null));
  const channel = network.transport('c').channel('raft/forward');
  for (const run of [1, 1, 2]) {
    channel.send('a', { type: 'request', run, id: 1, term: 1, index: 1, body: Uint8Array.of(run) });
    await clock.run(1);
  }
  expect(host.propose).toHaveBeenCalledTimes(2);
});
