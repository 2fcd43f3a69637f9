import { describe, expect, it } from 'vitest';
import type { RaftState } from '../../../../src/entries/raft.ts';
import { machineCases } from '../../../../src/entries/testing.ts';
import { budget } from '../../../support/budget.ts';
import { raftSetup } from './raft-setup.ts';
import { runCases } from './run-cases.ts';

const seen = { leader: 0, candidate: 0, reads: 0, receiving: 0 };

function countState({ role, reads, install }: RaftState): void {
  if (role === 'leader') seen.leader++;
  if (role === 'candidate') seen.candidate++;
  if (reads.length > 0) seen.reads++;
  if (install !== null) seen.receiving++;
}

describe('the Raft machine', () => {
  runCases(machineCases({ ...raftSetup(countState), runs: budget(4, 20) }, { earlyWakesIdle: true }));

  it('the conformance runs covered leaders, candidates, pending reads and snapshot installs', () => {
    for (const count of Object.values(seen)) expect(count).toBeGreaterThan(budget(50, 100));
  });
});
