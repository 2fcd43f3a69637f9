import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { failureProblem, findProblems } from '../../../src/host/log/problems.ts';
import { NotReadyError } from '../../../src/host/log/ready.ts';

const up = (id: string) => ({ id, address: id, connected: true });
const down = (id: string, reason?: string) => ({ ...up(id), connected: false, problem: reason && { reason } });
const dropping = (...reasons: string[]) => ({
  transport: { address: 'a:1', peers: [up('b'), up('c')], problems: reasons.map((reason) => ({ reason })) },
});
const bootstrapping = { leader: null, admitted: false, introduced: false, introductions: { b: false } };

it.each<[string, { state?: object; c?: object; b?: object; rest?: object }, string[]]>([
  ['a healthy leader', {}, []],
  ['a non-member', { rest: { isMember: false } }, ['a not-a-member']],
  [
    'a stalled disk and a silent peer',
    { rest: { diskSilentMs: 9, silent: ['c'] } },
    ['a disk-stalled', 'c not-answering'],
  ],
  ['a leader that reaches one peer', { c: down('c') }, ['c unreachable']],
  [
    'a leader that reaches no peers',
    { b: down('b'), c: down('c') },
    ['a no-majority', 'b unreachable', 'c unreachable'],
  ],
  ['a leader that drops packets', { rest: dropping('other-cluster', 'refused') }, ['a refused']],
  [
    'a candidate that drops packets',
    { state: { leader: null }, rest: dropping('other-cluster') },
    ['a no-leader', 'a other-cluster'],
  ],
  [
    'a new node that drops packets',
    { state: { leader: null }, rest: { ...dropping('other-cluster', 'refused'), isMember: false } },
    ['a not-a-member', 'a other-cluster', 'a refused'],
  ],
  ['an election', { state: { leader: null } }, ['a no-leader']],
  ['a follower without connections', { state: { leader: 'b' }, b: down('b'), c: down('c') }, []],
  ['a follower whose dial failed', { state: { leader: 'b' }, c: down('c', 'not-listening') }, ['c not-listening']],
  ['a connected peer with a problem', { c: { ...down('c', 'other-cluster'), connected: true } }, ['c other-cluster']],
  [
    'initial members that are down',
    { state: bootstrapping, b: down('b'), c: down('c', 'not-listening') },
    ['b unreachable', 'c never-up'],
  ],
  [
    'an initial member that was up before',
    { state: { ...bootstrapping, acquaintances: { c: 'x' } }, c: down('c') },
    ['c unreachable'],
  ],
  ['an initial member whose host is down', { state: bootstrapping, c: down('c', 'unreachable') }, ['c never-up']],
  [
    'an initial member from another cluster',
    { state: bootstrapping, c: down('c', 'other-cluster') },
    ['c other-cluster'],
  ],
  ['an initial member that is connected but silent', { state: bootstrapping }, ['c not-answering']],
  [
    'members without usable addresses',
    { b: {}, c: {}, rest: { clusterProblems: [] } },
    ['b invalid-address', 'c no-address'],
  ],
])('`findProblems` returns the expected reasons for %s', (_, { state, b = up('b'), c = up('c'), rest }, expected) => {
  const problems = findProblems({
    id: 'a',
    state: { leader: 'a', admitted: true, introduced: true, introductions: {}, acquaintances: {}, ...state },
    members: [up('a'), up('b'), { id: 'c', address: null }],
    isMember: true,
    initialMembersNeeded: 3,
    isQuorum: ({ length }) => length >= 2,
    voters: [...'abc'],
    silent: [],
    diskSilentMs: 0,
    transport: { address: 'a:1', peers: [b, c] } as never,
    ...rest,
  });
  expect(problems.map(({ member, reason }) => `${member} ${reason}`)).toEqual(expected);
});

it.each([
  ['journal-diverged', 'failed', 'old-copy'],
  ['journal-full', 'failed', 'make room'],
  ['journal-lost', 'journal-lost', 'own journal back'],
  ['timeout', 'failed', 'fix the cause'],
] as const)('a node failure caused by %s has a specific remedy', (code, reason, remedy) => {
  const problem = failureProblem('a', new Error('failed', { cause: new QuorateError(code, 'cause') }));
  expect(problem).toMatchObject({ reason, remedy: expect.stringContaining(remedy) });
});

it('NotReadyError names every problem, and each remedy once', () => {
  const problems = ['start', 'wait', 'start'].map(
    (remedy, at) => ({ member: 'a', reason: 'failed', message: `p${at}`, remedy }) as const,
  );
  expect(new NotReadyError('a', problems).message).toContain('a: p0, p2; start. p1; wait');
});
