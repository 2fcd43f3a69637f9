import { expect, it } from 'vitest';
import { SimulatedNetwork } from '../../../../src/tools/testing/simulation/network.ts';

const LINK = [['a', 'b']] as const;

function clogged() {
  const network = new SimulatedNetwork();
  const arrived: number[] = [];
  const unclog = network.clog(LINK);
  const send = (id: number) => network.deliver({ from: 'a', to: 'b', arrive: () => void arrived.push(id) });
  for (const id of [1, 2, 3]) send(id);
  return { network, arrived, unclog, send };
}

it('a link is cut in one direction until the last of its cuts ends', () => {
  const network = new SimulatedNetwork();
  const ends = [1, 2, 3].map(() => network.cut(LINK));
  expect(network.connected('b', 'a')).toBe(true);
  expect(
    ends.map((end) => {
      end();
      return network.connected('a', 'b');
    }),
  ).toEqual([false, false, true]);
});

it.each(['restore', 'heal'] as const)(
  '`%s` delivers buffered messages in order on a link that has both `clog` and `cut` faults',
  (end) => {
    const { network, arrived } = clogged();
    network.clog(LINK);
    network.cut(LINK);
    expect(arrived).toEqual([]);
    network[end](LINK);
    expect(arrived).toEqual([1, 2, 3]);
  },
);

it('messages buffered by `clog` are not delivered if the link is cut before their release', () => {
  const { network, arrived, unclog } = clogged();
  network.cut(LINK);
  unclog();
  expect(arrived).toEqual([]);
});

it('ending an already healed `clog` does not release the messages buffered by a later `clog`', () => {
  const { network, arrived, unclog, send } = clogged();
  network.heal();
  network.clog(LINK);
  send(4);
  unclog();
  expect(arrived).toEqual([1, 2, 3]);
});
