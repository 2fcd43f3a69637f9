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
