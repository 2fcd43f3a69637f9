import { expect, it } from 'vitest';
import { membersOf, statusOf, type FleetView, type HostProgram } from '../../../src/tools/supervisor/fleet/view.js';

/** Three programs on three hosts, of which c is away. b/db has to run version 2, and reports `facts`. */
function viewWith(facts: Partial<HostProgram>): FleetView {
  const names = ['web', 'db', 'mail'];
  const planned = { command: ['run'], hosts: ['a', 'b', 'c'] };
  const programs = names.map((name): HostProgram => ({ name, state: 'ready', version: '1', leader: false, ends: 0 }));
  return {
    plan: { programs: Object.fromEntries(names.map((name) => [name, planned])), version: '1' },
    record: { versions: { 'b/db': '2' }, rollout: null },
    revision: 1n,
    hosts: new Map([
      ['a', { programs, controls: null, changes: null }],
      ['b', { programs: programs.with(1, { ...programs[1]!, ...facts }), controls: null, changes: null }],
    ]),
  };
}

it.each<[string, Partial<HostProgram>, object]>([
  ['is not ready while its old version runs', {}, { version: '2', isReady: false }],
  ['is ready with its new version', { version: '2' }, { isReady: true }],
  ['is not ready after a crash', { version: '2', state: 'exited' }, { isReady: false, hasEnded: true }],
  ['does not count the crashes of its old version', { ends: 3 }, { ends: 0 }],
  ['counts the crashes of its new version', { version: '2', ends: 3 }, { ends: 3 }],
  ['is not finished by its old version', { state: 'exited', finished: true }, { isReady: false, isFinished: false }],
  [
    'is finished by its new version',
    { version: '2', state: 'exited', finished: true },
    { isReady: true, isFinished: true },
  ],
  ['leads the group of its program', { leader: true }, { isLeader: true, group: 'db' }],
])('a member of a fleet %s', (_, facts, expected) => {
  expect(membersOf(viewWith(facts)).find(({ name }) => name === 'b/db')).toMatchObject(expected);
});

it('a program that its host does not report is missing, but only those of an absent host are away', () => {
  const view = viewWith({ name: 'other', version: '2' });
  expect(statusOf(view).missing).toEqual(['c/web', 'b/db', 'c/db', 'c/mail']);
  expect(membersOf(view).flatMap(({ name, isAway }) => (isAway ? name : []))).toEqual(['c/web', 'c/db', 'c/mail']);
});
