import { expect, it } from 'vitest';
import * as problems from '../../../src/replication/merge/replica/problems.ts';

it.each([
  ['a dropped transfer', 'too-large', problems.droppedTransferError('east', 1)],
  ['a late write', 'closed', problems.lateWriteError('east')],
  ['unshared changes', 'unreachable', problems.unsharedError('east')],
  ['a closed transport', 'closed', problems.unsentError('east', 'closed')],
  ['an oversized message', 'too-large', problems.unsentError('east', 'too-large')],
  ['an unlisted peer', 'invalid-option', problems.unlistedError('east')],
  ['a clock that went back', 'clock-offset', problems.clockWentBackError('east', 1)],
])('the error for %s has the code %s, and names the replica', (_, code, error) => {
  expect(error.code).toBe(code);
  expect(error.message).toContain('east');
});
