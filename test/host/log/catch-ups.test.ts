import { expect, it } from 'vitest';
import { CatchUps } from '../../../src/host/log/catch-ups.ts';
import type { ProtocolDiagnostics } from '../../../src/host/log/problems.ts';

/**
 * Runs some checks. A check is the leader's snapshot index, and a letter for follower `b`, which is at index 20: it
 * needs the `s`napshot, needs it but is `q`uiet, `r`estores it, needs only `e`ntries, or is `u`p to date.
 */
function after(checks: string) {
  let snapshotIndex = 0;
  let diagnostics!: ProtocolDiagnostics;
  const catchUps = new CatchUps(() => snapshotIndex);
  for (const [index, need] of checks.split(' ')) {
    snapshotIndex = Number(index);
    diagnostics = {
      ...('sqe'.includes(need!) && { behind: [{ id: 'b', index: 20, snapshotBytes: 0, needsSnapshot: need !== 'e' }] }),
      ...(need === 'r' && { restoring: [{ id: 'b', index: 20 }] }),
      silent: need === 'q' ? ['b'] : [],
    } as never;
    catchUps.update(diagnostics);
  }
  return { catchUps, oldestNeeded: (counts = true) => catchUps.oldestNeeded(diagnostics, () => counts) };
}

it.each([
  ['receives the snapshot', '1s', 0],
  ['restores it', '1s 1r', 21],
  ['restores a snapshot that it received between two checks', '1r', 21],
  ['needs the entries after it', '1s 1r 1e', 21],
  ['has kept its entries through the next snapshot', '1s 1r 1e 2e', Infinity],
  ['never needed a snapshot', '1e', Infinity],
  ['has fallen silent', '1s 1q', Infinity],
  ['has caught up', '1s 1r 1u', Infinity],
])('for a follower that %s (%s), the oldest needed index is %d', (_, checks, needed) => {
  const { oldestNeeded } = after(checks);
  expect([oldestNeeded(), oldestNeeded(false)]).toEqual([needed, Infinity]);
});

it('a restore stops counting after 600 checks', () => {
  expect([599, 600].map((checks) => after('1s' + ' 1r'.repeat(checks)).oldestNeeded())).toEqual([21, Infinity]);
});

it('a follower is forgotten once it has caught up', () => {
  expect(['1s', '1s 1u'].map((checks) => after(checks).catchUps.isEmpty)).toEqual([false, true]);
});

it('a follower that never needed a snapshot is not outpaced', () => {
  expect(after('1e').catchUps.isOutpaced('b')).toBe(false);
});

it('a follower stays outpaced through a silence in which the leader takes a snapshot', () => {
  expect(after('1s 2s 3q 3s').catchUps.isOutpaced('b')).toBe(true);
});
