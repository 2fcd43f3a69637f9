import { expect, it } from 'vitest';
import { Peers } from '../../../src/replication/state/peers.ts';

function peersOf(...peers: object[]) {
  const log = { status: () => ({ members: [...'abc'], addresses: { a: null, b: null, c: null, d: null } }) };
  return new Peers(log as never, { id: 'a', status: () => ({ peers }) } as never, {} as never);
}

it('`others` includes learners, but `voters` does not', () => {
  expect([peersOf().others, peersOf().voters]).toEqual([[...'bcd'], [...'abc']]);
});

it('a member is reachable unless the transport says otherwise', () => {
  expect(peersOf({ id: 'b', connected: false }, { id: 'c', connected: true }).reachable([...'abcd'])).toEqual([
    'c',
    'd',
  ]);
});

it.each([
  [{}, true],
  [{ id: 'client' }, false],
  [{ connected: false }, false],
  [{ features: undefined }, false],
])("a feature counts as missing only if a connected member's feature list omits it: %j", (fields, lacks) => {
  const peers = peersOf(
    { id: 'b', connected: true, features: ['new'] },
    { id: 'd', connected: true, features: ['old'], ...fields },
  );
  expect(peers.anyLacksFeature('new')).toBe(lacks);
});
