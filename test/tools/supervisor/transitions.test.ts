import { expect, it } from 'vitest';
import { membersOf, type HostRecord } from '../../../src/tools/supervisor/fleet/view.ts';
import {
  Supervision,
  type RestartKind,
  type RestartStrategy,
} from '../../../src/tools/supervisor/restarts/supervision.ts';
import {
  checkRollout,
  Rollout,
  type RolloutMember,
  type RolloutRecord,
} from '../../../src/tools/supervisor/rollout/rollout.ts';

const CRASH = { code: 1, signal: null };

const FORWARD: RolloutRecord = { to: '2', from: { a: '1', b: '1' }, phase: 'forward', reason: null };

/** Two programs that are ready: a, which is permanent, and b. */
function running(strategy: RestartStrategy, restart: RestartKind): Supervision {
  const supervision = new Supervision({ strategy, waits: () => 0, resetMs: 1000, giveUp: undefined });
  supervision.set(
    [
      { name: 'a', restart: 'permanent' },
      { name: 'b', restart },
    ],
    0,
  );
  for (const name of ['a', 'b']) {
    supervision.next(0);
    supervision.ready(name, true);
  }
  return supervision;
}

/** Two members, of which a is upgraded. */
function canary(isReady: boolean): RolloutMember[] {
  const rest = { isLeader: false, isFinished: false, ends: 0, group: '', isAway: false };
  return [
    { ...rest, name: 'a', version: '2', isReady },
    { ...rest, name: 'b', version: '1', isReady: true },
  ];
}

/** A fleet member that is assigned version 2 while its host still reports version 1. */
function memberOnOldVersion(overrides: Partial<HostRecord['programs'][number]>): RolloutMember | undefined {
  const program = { name: 'web', state: 'ready', version: '1', leader: false, ends: 0, ...overrides } as const;
  return membersOf({
    plan: { programs: { web: { command: ['web'], hosts: ['a'] } } },
    record: { versions: { 'a/web': '2' }, rollout: null },
    revision: 1n,
    hosts: new Map([['a', { programs: [program], controls: null, changes: null, fetched: {} }]]),
  })[0];
}

it('restart strategy `all` leaves a temporary program stopped after another program crashes', () => {
  const supervision = running('all', 'temporary');
  supervision.exited('a', CRASH, 0);
  supervision.next(0);
  supervision.exited('b', CRASH, 0);
  expect(supervision.stateOf('b')).toBe('stopped');
});

it('a program uses its most recently configured restart policy', () => {
  const supervision = running('one', 'permanent');
  supervision.set([{ name: 'b', restart: 'temporary' }], 0);
  supervision.exited('b', CRASH, 0);
  expect(supervision.stateOf('b')).toBe('exited');
});

it('a canary that was unready must stay healthy for the full `canaryMs` again', () => {
  const rollout = new Rollout(FORWARD, checkRollout({ canaryMs: 1000 }), false, 0);
  rollout.next(canary(true), 0);
  rollout.next(canary(false), 500);
  rollout.next(canary(true), 600);
  expect(rollout.next(canary(true), 1599)).toEqual([]);
  expect(rollout.next(canary(true), 1600)).toEqual([{ name: 'b', version: '2' }]);
});

it('a member that becomes unready a second time gets the full `readyMs` again', () => {
  const rollout = new Rollout(FORWARD, checkRollout({ readyMs: 1000 }), false, 0);
  rollout.next(canary(false), 0);
  rollout.next(canary(true), 100);
  rollout.next(canary(false), 2000);
  expect(rollout.record.phase).toBe('forward');
});

it('a member of a fleet that still runs the old version is not ready', () => {
  expect(memberOnOldVersion({ state: 'ready' })).toMatchObject({ version: '2', isReady: false });
});

it('exits of the old version do not count against the new version', () => {
  expect(memberOnOldVersion({ state: 'waiting', ends: 5 })).toMatchObject({ version: '2', ends: 0 });
});

it('a job that finished on the old version still counts as unfinished for the upgrade', () => {
  expect(memberOnOldVersion({ state: 'exited', finished: true })).toMatchObject({ isReady: false, isFinished: false });
});
