import { expect, it } from 'vitest';
import { machineStatus, diagnosticsOf } from '../../../src/raft/leader-log/node/status.ts';

const members = (ids: string) => [...ids].map((id) => ({ id, address: `${id}:1` }));
const peer = (id: string, heardAt: number) => ({
  id,
  heardAt,
  matchIndex: 4,
  inflight: [5, 6, 7],
  inflightBytes: [1, 20, 300],
  snapshot: null,
});
const state = {
  role: 'leader',
  admitted: true,
  timers: { election: Infinity },
  votes: { a: true, b: false },
  commitIndex: 5,
  storedIndex: 7,
  log: { lastIndex: 9 },
  configurations: [{ configuration: { voters: members('abc'), outgoing: [], learners: members('d') } }],
  peers: [peer('b', 10), peer('c', 30), peer('d', 19)],
};

it("`machineStatus` reports each follower's lag and in-flight appends", () => {
  expect(machineStatus('a', state as never, 50)).toMatchObject({
    storedIndex: 7,
    addresses: { d: 'd:1' },
    peers: [
      { voter: true, lag: 5, inflightAppends: 3, inflightBytes: 321, silentMs: 40 },
      { silentMs: 20 },
      { voter: false },
    ],
  });
});

it.each([
  ['leader', ['b', 'd']],
  ['candidate', ['c']],
  ['follower', []],
])('a %s reports the peers %j as silent', (role, silent) => {
  expect(diagnosticsOf('a', { ...state, role } as never, 20).silent).toEqual(silent);
});

it.each([
  ['a', {}, 'voter'],
  ['d', {}, 'learner'],
  ['e', {}, 'none'],
  ['a', { role: 'follower' }, 'none'],
  ['a', { role: 'follower', admitted: false }, 'voter'],
])('node %s with the state %j reports its membership as %s', (id, fields, membership) => {
  const own = { ...state, ...fields } as never;
  expect([machineStatus(id, own, 0).membership, diagnosticsOf(id, own, 0).isMember]).toEqual([
    membership,
    membership !== 'none',
  ]);
});
