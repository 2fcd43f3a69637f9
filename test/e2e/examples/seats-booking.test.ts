import { openTestState } from 'quorate/state/testing';
import { expect, it } from 'vitest';
import { booking } from '../../../examples/seats/booking.ts';

it('the seats example refuses to hold a taken seat, and releases an unsold seat on expiry', async () => {
  await using seats = await openTestState(booking);
  await seats.state.hold('A1', 'ann', 60_000);
  await seats.state.hold('A2', 'ann', 60_000);
  await expect(seats.state.hold('A1', 'bob', 60_000)).rejects.toMatchObject({ code: 'taken' });
  await seats.state.buy('A2', 'ann');
  await seats.advance(61_000);
  await expect(seats.state.buy('A1', 'ann')).rejects.toMatchObject({ code: 'not-held' });
  expect(await seats.state.seatsOf('ann')).toEqual(['A2']);
});
