import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { roundNumber, RoundTrips } from '../../../src/host/log/round-trips.ts';

interface Heartbeat {
  readonly term: number;
  readonly round: number;
  readonly isAnswer: boolean;
}

function setup(): { readonly clock: VirtualClock; readonly trips: RoundTrips<Heartbeat> } {
  const clock = new VirtualClock(1000);
  const numberOf = (isAnswer: boolean) => (beat: Heartbeat) =>
    beat.isAnswer === isAnswer ? roundNumber(beat.term, beat.round) : 0;
  return { clock, trips: new RoundTrips(clock, { asked: numberOf(false), answered: numberOf(true) }) };
}

it("a round trip is measured from a round's first heartbeat to each member's reply", async () => {
  const { clock, trips } = setup();
  for (const to of ['b', 'c']) trips.sent(to, { term: 1, round: 1, isAnswer: false });
  await clock.run(10);
  trips.received('b', { term: 1, round: 1, isAnswer: true });
  await clock.run(10);
  trips.received('c', { term: 1, round: 1, isAnswer: true });
  const { b, c } = trips.status(['b', 'c']);
  expect([b!.sum, c!.sum]).toEqual([0.01, 0.02]);
});

it('replies from an earlier term or an expired round are not measured', async () => {
  const { clock, trips } = setup();
  trips.sent('b', { term: 1, round: 1, isAnswer: false });
  await clock.run(5000);
  trips.sent('b', { term: 2, round: 1, isAnswer: false });
  trips.received('b', { term: 1, round: 1, isAnswer: true });
  for (let round = 2; round <= 65; round++) trips.sent('b', { term: 2, round, isAnswer: false });
  trips.received('b', { term: 2, round: 1, isAnswer: true });
  expect(trips.status(['b'])['b']!.count).toBe(0);
});

it('round trips are not tracked for unknown senders or removed members', () => {
  const { trips } = setup();
  trips.sent('b', { term: 1, round: 1, isAnswer: false });
  trips.received('stranger', { term: 1, round: 1, isAnswer: true });
  expect(Object.keys(trips.status(['b', 'stranger']))).toEqual(['b']);
  expect(trips.status([])).toEqual({});
  expect(trips.status(['b'])).toEqual({});
});
