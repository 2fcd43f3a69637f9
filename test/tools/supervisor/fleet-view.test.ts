import { expect, it } from 'vitest';
import { withSource } from '../../../src/tools/supervisor/fleet/fetches.ts';
import {
  membersOf,
  targetOptionsOf,
  toFleetStatus,
  withPlan,
  type FleetView,
  type HostProgram,
} from '../../../src/tools/supervisor/fleet/view.ts';

/**
 * Builds a view of three programs on three hosts, with host c unavailable. b/db is assigned version 2 and reports
 * `overrides`.
 */
function viewWith(overrides: Partial<HostProgram>): FleetView {
  const names = ['web', 'db', 'mail'];
  const planned = { command: ['run'], hosts: ['a', 'b', 'c'] };
  const programs = names.map((name): HostProgram => ({ name, state: 'ready', version: '1', leader: false, ends: 0 }));
  return {
    plan: { programs: Object.fromEntries(names.map((name) => [name, planned])), version: '1' },
    record: { versions: { 'b/db': '2' }, rollout: null },
    revision: 1n,
    hosts: new Map([
      ['a', { programs, controls: null, changes: null, fetched: {} }],
      [
        'b',
        { programs: programs.with(1, { ...programs[1]!, ...overrides }), controls: null, changes: null, fetched: {} },
      ],
    ]),
  };
}

it.each<[string, Partial<HostProgram>, object]>([
  ['is not ready while its old version runs', {}, { version: '2', isReady: false }],
  ['is ready with its new version', { version: '2' }, { isReady: true }],
  ['is not ready after a crash', { version: '2', state: 'exited' }, { isReady: false, hasEnded: true }],
  ['does not count the crashes of its old version', { ends: 3 }, { ends: 0 }],
  ['counts the crashes of its new version', { version: '2', ends: 3 }, { ends: 3 }],
  [
    'is not finished when its old version finishes',
    { state: 'exited', finished: true },
    { isReady: false, isFinished: false },
  ],
  [
    'is finished when its new version finishes',
    { version: '2', state: 'exited', finished: true },
    { isReady: true, isFinished: true },
  ],
  ['leads the group of its program', { leader: true }, { isLeader: true, group: 'db' }],
])('a member of a fleet %s', (_, overrides, expected) => {
  expect(membersOf(viewWith(overrides)).find(({ name }) => name === 'b/db')).toMatchObject(expected);
});

it('a planned program with no status is `missing`, and also `isAway` if its host is absent', () => {
  const view = viewWith({ name: 'other', version: '2' });
  expect(toFleetStatus(view).missing).toEqual(['c/web', 'b/db', 'c/db', 'c/mail']);
  expect(membersOf(view).flatMap(({ name, isAway }) => (isAway ? name : []))).toEqual(['c/web', 'c/db', 'c/mail']);
});

it('a fleet member gets new options only in its turn, and is unready until it reports using them', () => {
  const planned = (cwd: string, planRevision: bigint, before: FleetView): FleetView => {
    const plan = { programs: { web: { command: ['run'], cwd, hosts: ['a', 'b'] } }, version: '1' };
    const view = { ...before, plan, planRevision };
    return { ...view, record: withPlan(view) };
  };
  const view = planned('/new', 2n, planned('/old', 1n, viewWith({})));
  Object.assign(view.record.change!.versions, { 'a/web': '1' });
  expect(['a', 'b'].map((host) => targetOptionsOf(view, host, 'web').cwd)).toEqual(['/new', '/old']);
  const readiness = ['0', '1'].map((change) => {
    Object.assign(view.hosts.get('a')!.programs[0]!, { change });
    return membersOf(view)[0]!.isReady;
  });
  expect(readiness).toEqual([false, true]);
});

it('uses the version that the agent reports when the plan has no version', () => {
  const view = viewWith({});
  const members = membersOf({ ...view, plan: { programs: view.plan.programs } });
  expect(members.slice(0, 3).map(({ version }) => version)).toEqual(['1', '1', '']);
});

it('a fleet keeps the download sources of its rollback version, its new version and ten earlier versions', () => {
  let record: FleetView['record'] = {
    versions: {},
    rollout: { to: 'n', from: { web: 'a' }, phase: 'forward', reason: null },
  };
  for (const version of 'abcdefghijklmnn') record = withSource(record, { version, url: '', sha256: '' });
  expect(record.sources?.map(({ version }) => version).join('')).toBe('adefghijklmn');
});

it('a downloading host counts as offline only if that version already runs in the fleet', () => {
  const view = viewWith({ version: '2' });
  const isAway = ['2', '3'].map((downloading) => {
    Object.assign(view.hosts.get('a')!, { downloading });
    return membersOf(view).find(({ name }) => name === 'a/db')!.isAway;
  });
  expect(isAway).toEqual([true, false]);
});

it('a program of a stored plan runs without the unknown keys that an earlier release stored', () => {
  const web = { command: ['run'], hosts: ['a'], stopMS: 5 };
  expect(targetOptionsOf({ ...viewWith({}), plan: { programs: { web } } }, 'a', 'web')).toEqual({ command: ['run'] });
});
