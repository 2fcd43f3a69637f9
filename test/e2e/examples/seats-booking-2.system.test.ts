import { openTestCluster, openTestState } from 'quorate/state/testing';
import { expect, it } from 'vitest';
import { booking2 } from '../../../examples/seats/booking-2.ts';
import { booking } from '../../../examples/seats/booking.ts';

it('version 2 of the seats example limits each user to two seats, but keeps existing holds', async () => {
  await using seats = await openTestState(booking);
  for (const seat of ['A1', 'A2', 'A3']) await seats.state.hold(seat, 'ann', 60_000);
  const next = await seats.restart(booking2);
  await expect(next.state.hold('A4', 'ann', 60_000)).rejects.toMatchObject({ code: 'too-many' });
  await next.state.buy('A3', 'ann');
  await next.advance(61_000);
  expect(await next.state.taken()).toEqual({ A3: { user: 'ann', isSold: true } });
});

it('a seat reservation survives an upgrade and a rollback, and then expires on time', async () => {
  await using cluster = await openTestCluster(booking);
  await cluster.state.hold('A1', 'ann', 600_000);
  for (const release of [booking2, booking]) {
    for (const id of cluster.ids) {
      await cluster.stop(id);
      await cluster.restart(id, release);
    }
    expect(await cluster.state.taken()).toEqual({ A1: { user: 'ann', isSold: false } });
  }
  await cluster.advance(600_000);
  expect(await cluster.state.taken()).toEqual({});
});
