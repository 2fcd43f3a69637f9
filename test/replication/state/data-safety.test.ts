import { expect, it } from 'vitest';
import { defineState, map, orderedMap } from 'quorate/state';
import { openTestCluster, openTestState } from 'quorate/state/testing';

it('removing the upgraded members in the middle of a deploy does not revert the data', async () => {
  const v1 = defineState(
    { seats: map<string, string>() },
    { book: ({ seats }, seat: string) => seats.set(seat, 'booked') },
    { count: ({ seats }) => seats.size },
  );
  const v2 = defineState({ seats: map<string, string>() }, v1.commands, v1.queries, {
    version: 2,
    migrate: ({ seats }) => void seats.set('crew', 'booked'),
    revert: ({ seats }) => void seats.delete('1B'),
  });
  await using cluster = await openTestCluster(v1, { members: 5, onError() {} });
  await cluster.state.book('1A');
  for (const id of 'edc') await cluster.stop(id).then(() => cluster.restart(id, v2));
  await cluster.client(v2).state.book('1B');
  for (const member of 'ed') {
    await cluster.stop(member);
    await cluster.run(cluster.member('a').replica.changeMembers({ type: 'remove', member }));
  }
  await cluster.advance(5000);
  for (const id of 'ba') await cluster.stop(id).then(() => cluster.restart(id, v2));
  expect(await cluster.client(v2).state.count()).toBe(3);
});

it.each([{ to: new Date(5) }, { to: 5n }, { from: ['a', new Date(5)] }])(
  'a range with the invalid bound %o is rejected',
  async (range) => {
    const state = defineState({ events: orderedMap() }, { list: ({ events }) => [...events.keys(range as never)] });
    await using member = await openTestState(state, { onError() {} });
    await expect(member.state.list()).rejects.toThrow(/of the range is .* it must be a string, a number/);
  },
);
