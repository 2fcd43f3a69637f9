import { expect, it } from 'vitest';
import { refusedError } from '../../../src/host/log/log-errors.ts';

it.each([
  ['notLeader', 'not-leader', 'failed'],
  ['transferring', 'transferring', 'failed'],
  ['changing', 'change-in-progress', 'failed'],
  ['invalidChange', 'invalid-change', 'failed'],
  ['noSuccessor', 'no-successor', 'failed'],
  ['timeout', 'transfer-timeout', 'unknown'],
] as const)('`refusedError` maps %s to code %s and outcome %s', (reason, code, outcome) => {
  expect(refusedError(reason, 'b')).toMatchObject({ code, outcome });
});
