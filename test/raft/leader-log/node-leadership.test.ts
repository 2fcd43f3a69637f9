import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { LeadershipManager } from '../../../src/raft/leader-log/node/leadership.ts';

function setUp(settle = () => Promise.resolve()) {
  const state = { role: 'leader', currentTerm: 3 };
  const leaderships = new LeadershipManager({
    state: state as never,
    clock: new VirtualClock(),
    requireAccepting() {},
    propose: () => Promise.resolve(),
    settle,
    backOff: () => Promise.reject(new Error('tried again')),
  });
  return { state, leaderships };
}

it('a leadership ends when the node is re-elected in a later term', async () => {
  const { state, leaderships } = setUp();
  const { signal } = await leaderships.lead();
  state.currentTerm = 5;
  leaderships.roleChanged();
  expect(signal.reason).toMatchObject({ code: 'leadership-ended' });
});

it("`prepare` attaches the leadership's term to a proposal, but not to a preceding read", async () => {
  const { leaderships } = setUp();
  await (await leaderships.lead()).send(Uint8Array.of(1));
  expect(leaderships.prepare({ type: 'read', id: 1 })).toBeUndefined();
  expect(leaderships.prepare({ type: 'propose', id: 2, payloads: [] })).toMatchObject({ order: { term: 3, after: 0 } });
});

it('lead() does not retry after an unexpected error', async () => {
  const { leaderships } = setUp(() => Promise.reject(new Error('broken')));
  await expect(leaderships.lead()).rejects.toThrow('broken');
});

it('only the first queued `lead` call resolves when the current leadership ends', async () => {
  const { leaderships } = setUp();
  const turn = await leaderships.lead();
  const calls = [1, 2, 3].map(() => leaderships.lead());
  turn.close();
  await calls[0];
  leaderships.close('over');
  expect(await Promise.allSettled(calls)).toMatchObject([
    { value: { epoch: 3 } },
    { reason: 'over' },
    { reason: 'over' },
  ]);
});
