import { expect, it } from 'vitest';
import {
  confirmChange,
  initialChangeRecord,
  keyOf,
  toStartSpec,
  withTarget,
  type ChangeMember,
} from '../../../src/tools/supervisor/rollout/changes.ts';

const OLD = toStartSpec({ command: ['web'], env: { A: '1', B: '2' } }, '1');
const FIRST = initialChangeRecord({ web: OLD });
const NEW = { starts: { web: { ...OLD, version: '2' } }, isDeployed: false };

/** Builds three ready members, with `overrides` applied to b. */
function members(overrides: Partial<ChangeMember> = {}): ChangeMember[] {
  const usual = {
    program: 'web',
    version: '1',
    group: '',
    ends: 0,
    isReady: true,
    isAway: false,
    isLeader: false,
    isFinished: false,
    hasEnded: false,
  };
  return ['a', 'b', 'c'].map((name) => ({ ...usual, name, ...(name === 'b' && overrides) }));
}

it.each([
  [{ cwd: '/srv' }, true],
  [{ env: { A: '1', B: '3' } }, true],
  [{ isLost: true }, true],
  [{ env: { B: '2', A: '1' } }, false],
] as const)('changing %j requires a restart: %s', (change, isNeeded) => {
  expect(keyOf({ ...OLD, ...change }) !== keyOf(OLD)).toBe(isNeeded);
});

it.each([
  [{ isReady: false }, '1'],
  [{ isReady: false, isAway: true }, '0'],
])('`withTarget` updates an unready member immediately, unless it has `isAway` (%j: change %s)', (overrides, b) => {
  expect(withTarget(FIRST, NEW, members(overrides)).versions).toEqual({ a: '0', b, c: '0' });
});

it('changing the initial version starts no rollout once a version has been deployed', () => {
  expect(withTarget(FIRST, { ...NEW, isDeployed: true }, members()).rollout).toBeNull();
});

it('setting the same target again does not restart a change in progress', () => {
  const record = withTarget(FIRST, NEW, members());
  expect(withTarget(record, NEW, members())).toEqual(record);
});

it.each([
  ['1', {}, '1'],
  ['0', {}, '0'],
  ['1', { isReady: false }, '0'],
  ['0', { isAway: true }, '1'],
])(
  'a change becomes the rollback target once all members run it and are ready (change %s, %j: target %s)',
  (b, overrides, base) => {
    const record = { ...withTarget(FIRST, NEW, members()), versions: { a: '1', b, c: '1' } };
    expect(confirmChange(record, members(overrides)).deployed).toBe(base);
    const next = withTarget(record, { ...NEW, starts: { web: { ...OLD, version: '3' } } }, members(overrides));
    expect(next.rollout).toMatchObject({ to: '2', from: { a: base, b: base, c: base } });
  },
);

it('`confirmChange` leaves a rollout unconfirmed while all members are unavailable', () => {
  const record = withTarget(FIRST, NEW, members());
  const away = members().map((member) => ({ ...member, isAway: true }));
  expect(confirmChange(record, away)).toBe(record);
});

it('retrying a reverted change keeps the original rollback target of members already updated', () => {
  const begun = withTarget(FIRST, NEW, members());
  const record = { ...begun, versions: { a: '1' }, rollout: { ...begun.rollout!, phase: 'reverted' as const } };
  expect(withTarget(record, NEW, members())).toMatchObject({
    versions: { a: '2', b: '0' },
    rollout: { from: { a: '0' } },
  });
});
