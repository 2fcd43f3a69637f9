import { expect, it } from 'vitest';
import {
  checkRollout,
  decideFromVerdicts,
  Rollout,
  type RolloutMember,
} from '../../../src/tools/supervisor/rollout/rollout.ts';

const FROM = { a: '1', b: '2', c: '3' };
const HEALTHY = { isReady: true, isLeader: false, isFinished: false, isAway: false, ends: 0, group: '' };

function begin(): Rollout {
  const rules = checkRollout({ canaryMs: 700, readyMs: 300 });
  return new Rollout({ to: '4', from: FROM, phase: 'forward', reason: null }, rules, false, 0);
}

function members(upgraded: string, unready = ''): RolloutMember[] {
  return Object.entries(FROM).map(([name, old]) => ({
    ...HEALTHY,
    name,
    version: upgraded.includes(name) ? '4' : old,
    isReady: name !== unready,
  }));
}

it('restarts the canary period when the canary is briefly unready', () => {
  const rollout = begin();
  rollout.next(members('a'), 0);
  rollout.next(members('a', 'a'), 601);
  const steps = [613, 1312, 1313].map((now) => rollout.next(members('a'), now));
  expect(steps).toEqual([[], [], [{ name: 'b', version: '4' }]]);
});

it('a member gets the full `readyMs` each time it becomes unready', () => {
  const rollout = begin();
  for (const start of [0, 401, 803]) {
    rollout.next(members('ab'), start);
    for (const ms of [1, 300]) rollout.next(members('ab', 'b'), start + ms);
  }
  expect(rollout.record.phase).toBe('forward');
  rollout.next(members('ab', 'b'), 803 + 301);
  expect(rollout.record.phase).toBe('back');
});

it.each(['a', 'b', 'c'])('crashes of %s roll back an upgrade that has reached all members', (name) => {
  const rollout = begin();
  const crashing = members('abc').map((member) => ({ ...member, ends: member.name === name ? 2 : 0 }));
  rollout.next(crashing, 0);
  expect(rollout.record).toMatchObject({ phase: 'back', reason: `${name} ended 2 times in a row` });
});

it('rolls each member back to its own previous version', () => {
  const rollout = begin();
  rollout.rollBack('aborted', 0);
  const steps = ['abc', 'bc', 'c'].flatMap((upgraded) => rollout.next(members(upgraded), 0));
  expect(steps.map(({ name, version }) => [name, version])).toEqual(Object.entries(FROM));
});

it('good gate results do not cancel out an earlier bad result', () => {
  expect(decideFromVerdicts(['bad', 'good', 'good'])).toBe('back');
});

it.each([
  ['is stuck', 'bc', 'back', true],
  ['ends', '', 'reverted', false],
])(
  'a rollback %s when a member is still unready after `readyMs` (remaining members: %j)',
  (_, left, phase, isStuck) => {
    const rollout = begin();
    rollout.rollBack('aborted', 1000);
    const states = [1299, 1300].map((now) => {
      rollout.next(members(left, 'a'), now);
      return [rollout.record.phase, rollout.isStuckAt(now)];
    });
    expect(states).toEqual([
      ['back', false],
      [phase, isStuck],
    ]);
  },
);
