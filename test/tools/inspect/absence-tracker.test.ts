import { expect, it, onTestFinished } from 'vitest';
import { AbsenceTracker } from '../../../src/tools/inspect/absence-tracker.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

/** Creates a tracker for a mock node `a`. `during` overrides the node's status and advances the clock. */
function createTracker(peers?: object[]) {
  const clock = new VirtualClock();
  let changed = (): object => ({});
  const status = () => ({ id: 'a', leader: 'a', addresses: { a: null, b: null, c: null }, ...changed() }) as never;
  const transport = peers ? { status: () => ({ peers }) as never } : null;
  const absences = new AbsenceTracker({ node: { status }, transport, clock });
  const events: string[] = [];
  const stop = absences.subscribe(({ name }) => events.push(name));
  onTestFinished(stop);
  const during = (ms: number, more: () => object): Promise<unknown> => {
    changed = more;
    return clock.run(ms);
  };
  return { clock, absences, events, during, stop };
}

const silent = (reason = 'not-answering') => ({ problems: [{ member: 'c', reason, message: 'c is silent' }] });

it('the absence tracker emits no event for a member that is silent only during an election', async () => {
  const { during, events } = createTracker();
  await during(1500, () => ({ leader: null, ...silent() }));
  await during(5000, () => ({ leader: 'c' }));
  expect(events).toEqual([]);
});

it('the absence tracker emits `member-back` only after a new leader hears from the member', async () => {
  const { clock, absences, during, events } = createTracker();
  await during(3500, () => ({ leader: null, ...silent() }));
  const [since, electedAt] = [absences.since(), clock.now()];
  await during(3000, () => ({ peers: [{ id: 'c', silentMs: clock.now() - electedAt }] }));
  expect([events, absences.since()]).toEqual([['member-away'], since]);
  await during(1000, () => ({ peers: [{ id: 'c', silentMs: 20 }] }));
  expect([events, absences.since()]).toEqual([['member-away', 'member-back'], {}]);
});

it.each([
  ['another member becomes the leader', { leader: 'b' }],
  ['the member was removed', { addresses: { a: null, b: null } }],
  ['this node was removed', { problems: [{ member: 'a', reason: 'not-a-member' }] }],
])('does not emit `member-back` for an unresponsive member when %s', async (_, next) => {
  const { absences, during, events } = createTracker();
  await during(3000, silent);
  await during(3000, () => next);
  expect([events, absences.since()]).toEqual([['member-away'], {}]);
});

it.each(['never-up', 'clock-differs', 'journal-reverted'])(
  'does not treat the problem %s as an absence',
  async (reason) => {
    const { during, events } = createTracker();
    await during(3000, () => silent(reason));
    expect(events).toEqual([]);
  },
);

it('the absence tracker keeps polling after `status()` throws, and stops once unsubscribed', async () => {
  const { during, events, stop } = createTracker();
  await during(3000, () => JSON.parse('{') as object);
  await during(3000, silent);
  stop();
  await during(3000, () => ({}));
  expect(events).toEqual(['member-away']);
});

it.each([
  ['not-listening', true, ['member-away', 'member-back']],
  ['not-listening', false, ['member-away']],
  ['not-answering', true, ['member-away']],
])(
  'after an election, if a member had the problem %s and connected=%s, the tracker emits %j',
  async (reason, connected, expected) => {
    const { during, events } = createTracker([
      { id: 'b', connected: true },
      { id: 'c', connected },
    ]);
    await during(3000, () => ({ leader: null, ...silent(reason) }));
    await during(1000, () => ({ leader: 'b' }));
    expect(events).toEqual(expected);
  },
);

it('the absence tracker records the last contact with a member as the start of its absence', async () => {
  const { absences, during } = createTracker();
  await during(3000, () => ({
    ...silent(),
    peers: [
      { id: 'b', silentMs: 5 },
      { id: 'c', silentMs: 700 },
    ],
  }));
  expect(absences.since()).toEqual({ c: new Date(300).toISOString() });
});
