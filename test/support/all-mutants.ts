import { clockMutants } from '../clock/mutants.ts';
import { hashingMutants } from '../hashing/mutants.ts';
import { hostMutants } from '../host/log/mutants.ts';
import { clientSessionMutants } from '../host/sessions/mutants.ts';
import { multiPaxosMutants } from '../paxos/multi-paxos/mutants.ts';
import { registerMutants } from '../paxos/register/mutants.ts';
import { paxosMutants } from '../paxos/single-decree/mutants.ts';
import { quorumMutants } from '../quorum/mutants.ts';
import { lineMutants } from '../raft/line-mutants.ts';
import { raftMutants } from '../raft/mutants.ts';
import { nodeMutants } from '../raft/node-mutants.ts';
import { overlapMutants } from '../raft/overlap-mutants.ts';
import { tooLargeMutants } from '../raft/too-large-mutants.ts';
import { zabMutants } from '../replication/zab/mutants.ts';
import { coordinationMutants } from '../services/coordination/mutants.ts';
import { primaryBackupMutants } from '../services/primary-backup/mutants.ts';
import { embeddedStreamMutants } from '../services/stream/embedded/mutants.ts';
import { branchesMutants } from '../services/transaction/branches-mutants.ts';
import { commitMutants } from '../services/transaction/commit/mutants.ts';
import { messagesMutants } from '../services/transaction/messages/mutants.ts';
import { paxosCommitMutants } from '../services/transaction/paxos-commit/mutants.ts';
import { storageMutants } from '../storage/mutants.ts';
import { httpMutants } from '../traffic/http/mutants.ts';
import { servingMutants } from '../traffic/http/serving-mutants.ts';
import type { Mutant } from './mutants.ts';

/** The stored mutants, by primitive. */
export const allMutants: Readonly<Record<string, readonly Mutant[]>> = {
  // Consensus and atomic commitment
  raft: [...raftMutants, ...overlapMutants, ...tooLargeMutants, ...nodeMutants, ...lineMutants],
  zab: zabMutants,
  paxos: paxosMutants,
  registers: registerMutants,
  'multi-paxos': multiPaxosMutants,
  'primary-backup': primaryBackupMutants,
  host: hostMutants,
  sessions: clientSessionMutants,
  commit: commitMutants,
  'paxos-commit': paxosCommitMutants,
  // Storage
  storage: storageMutants,
  'stream-embedded': embeddedStreamMutants,
  // Known bugs of other systems
  coordination: coordinationMutants,
  quorum: quorumMutants,
  hashing: hashingMutants,
  clock: clockMutants,
  http: [...httpMutants, ...servingMutants],
  messages: messagesMutants,
  branches: branchesMutants,
};

/** The mutants in a folder of `src`, by primitive. */
export function mutantsIn(folder: string): typeof allMutants {
  const groups = Object.entries(allMutants).map(
    ([name, mutants]) => [name, mutants.filter(({ file }) => file.startsWith(`${folder}/`))] as const,
  );
  return Object.fromEntries(groups.filter(([, mutants]) => mutants.length > 0));
}
