import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.js';
import { FaultyNetwork } from '../../../../src/tools/testing/state/network.js';

it('partitions and isolation cut both directions, until the network reconnects', () => {
  const network = new FaultyNetwork([...'abcd'], new VirtualClock(), () => 0);
  const reached = () => network.ids.map((from) => network.ids.filter((to) => network.links(from, to)).join(''));
  network.partition([['a', 'b'], ['c']]);
  expect(reached()).toEqual(['abd', 'abd', 'cd', 'abcd']);
  network.isolate('b');
  expect(reached()).toEqual(['ad', 'b', 'cd', 'acd']);
  network.reconnect();
  expect(reached()).toEqual(Array(4).fill('abcd'));
});
