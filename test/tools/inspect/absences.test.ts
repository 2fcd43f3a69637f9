import { expect, it, onTestFinished } from 'vitest';
import { AbsenceTracker } from '../../../src/tools/inspect/absence-tracker.js';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.js';

/** The node `a`, whose status a test sets for some seconds at a time. */
function watch(peers?: object[]) {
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

it('makes no event of an absence that is as short as an election', async () => {
  const { during, events } = watch();
  await during(1500, () => ({ leader: null, ...silent() }));
  await during(5000, () => ({ leader: 'c' }));
  expect(events).toEqual([]);
});

it('takes a member for back when a new leader hears it, and not while it only gives it time', async () => {
  const { clock, absences, during, events } = watch();
  await during(3500, () => ({ leader: null, ...silent() }));
  const [since, electedAt] = [absences.since(), clock.now()];
  await during(3000, () => ({ peers: [{ id: 'c', silentMs: clock.now() - electedAt }] }));
  expect([events, absences.since()]).toEqual([['member-away'], since]);
  await during(1000, () => ({ peers: [{ id: 'c', silentMs: 20 }] }));
  expect([events, absences.since()]).toEqual([['member-away', 'member-back'], {}]);
});

it.each([
  ['another member leads', { leader: 'b' }],
  ['it was removed', { addresses: { a: null, b: null } }],
  ['this node was removed', { problems: [{ member: 'a', reason: 'not-a-member' }] }],
])('does not say that a silent member is back when %s', async (_, next) => {
  const { absences, during, events } = watch();
  await during(3000, silent);
  await during(3000, () => next);
  expect([events, absences.since()]).toEqual([['member-away'], {}]);
});

it.each(['never-up', 'clock-differs', 'journal-reverted'])('takes %s for no absence', async (reason) => {
  const { during, events } = watch();
  await during(3000, () => silent(reason));
  expect(events).toEqual([]);
});

it('outlasts a status that throws, and looks no more once it is stopped', async () => {
  const { during, events, stop } = watch();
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
])('a follower reports for a member that was %s, with connected %s: %j', async (reason, connected, expected) => {
  const { during, events } = watch([
    { id: 'b', connected: true },
    { id: 'c', connected },
  ]);
  await during(3000, () => ({ leader: null, ...silent(reason) }));
  await during(1000, () => ({ leader: 'b' }));
  expect(events).toEqual(expected);
});

it('dates an absence from when the member was last heard', async () => {
  const { absences, during } = watch();
  await during(3000, () => ({
    ...silent(),
    peers: [
      { id: 'b', silentMs: 5 },
      { id: 'c', silentMs: 700 },
    ],
  }));
  expect(absences.since()).toEqual({ c: new Date(300).toISOString() });
});
