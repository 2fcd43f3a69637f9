import { describe, expect, it } from 'vitest';
import { hasValidStartTime, isNewerRun, startTimeOf } from '../../../src/replication/membership/member.ts';
import { memberOf, runOf, MembershipHarness } from './machine-harness.ts';

/** Returns the numbers around each limit, plus strings that are not decimal numbers. */
function around(...limits: number[]): string[] {
  const numbers = limits.flatMap((limit) => [limit - 1, limit, limit + 1]).map(String);
  return [...numbers, ...numbers.map((number) => `0${number}`), '', 'x', ' 1', '1\n', '1.1', '1:1', '1-1'];
}

describe('the fast validation of a run id', () => {
  const bytes = around(0, 10, 100, 200, 250, 255, 260, 300);
  const numbers = around(0, 1e9, 4e9, 2 ** 32, 5e9, 1e10);

  it.each([
    ['first byte', '*.0.0.1:1:1700000000000000:1', bytes],
    ['last byte', '10.0.0.*:1:1700000000000000:1', bytes],
    ['dots', '10*0*0*1:1:1700000000000000:1', ['.', ':', 'x']],
    ['address', '*:1:1700000000000000:1', ['::1', '::01', '10.0.1', 'host', '']],
    ['port', '10.0.0.1:*:1700000000000000:1', around(0, 10_000, 60_000, 65_000, 65_536, 70_000, 100_000)],
    ['start', '10.0.0.1:1:*:1', around(0, 1e15, 8e15, 2 ** 53 - 2 ** 47, 9e15, 1e16)],
    ['pid', '10.0.0.1:1:1700000000000000:*', numbers],
    ['nonce', '10.0.0.1:1:1700000000000000:1-*', numbers],
  ])('agrees with the full parser when varying the %s', (_, pattern, texts) => {
    const runs = texts.map((text) => pattern.replaceAll('*', text));
    expect(runs.filter(hasValidStartTime)).toEqual(runs.filter((run) => startTimeOf(run) !== null));
  });
});

describe('the name of a member', () => {
  it('may look like a number', () => {
    const names = ['0', '00', '-0', '1e3', '1000', '4294967295'];
    const { machine } = new MembershipHarness().meet(...names.map((name) => memberOf(name)));
    expect(names.map((name) => machine.member(name)?.name)).toEqual(names);
  });
});

it.each([
  ['started later', runOf(100), runOf(99)],
  ['started at the same time but sorts later', runOf(100, 2), runOf(100, 1)],
  ['is the only valid gpid', runOf(100), 'x'],
])('`isNewerRun` prefers the run that %s', (_, newer, older) => {
  expect([isNewerRun(newer, older), isNewerRun(older, newer)]).toEqual([true, false]);
});
