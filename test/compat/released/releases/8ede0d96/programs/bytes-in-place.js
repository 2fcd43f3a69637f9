// Commands change stored bytes in place, in each kind of collection. The changes outlive a restart.
import assert from 'node:assert/strict';
import { defineState, map, orderedMap, queue } from 'quorate/state';
import { openMember } from 'quorate/state/node';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder } from '../../../program-support/tools.js';

process.env.NODE_ENV = 'production'; // in development the release runs commands twice
const tallies = ({ byName, byDay, waiting }) => [byName.get('a'), [...byDay.values()][0].hits, waiting.peek()];
const state = defineState(
  { byName: map(), byDay: orderedMap(), waiting: queue() },
  {
    begin({ byName, byDay, waiting }) {
      byName.set('a', Uint8Array.of(10));
      byDay.set(1, { hits: Uint8Array.of(20) });
      waiting.push(Uint8Array.of(30));
    },
    count: (collections) => tallies(collections).map((tally) => ++tally[0]),
  },
);
const options = { id: 'a', members: await freeAddresses('a'), directory: folder(), state };
for (const round of [1, 2, 3]) {
  const member = await openMember(options);
  if (round === 1) await member.state.begin();
  assert.deepEqual(await member.state.count(), [10 + round, 20 + round, 30 + round]);
  if (round === 2) await member.node.snapshot();
  await member.stop();
}
done();
