import { clockMutants } from '../base/clock/mutants.js';
import { hashingMutants } from '../base/hashing/mutants.js';
import { quorumMutants } from '../base/quorum/mutants.js';
import { storageMutants } from '../io/storage/mutants.js';
import type { Mutant } from './mutants.js';
import { hostMutants } from '../replication/log/mutants.js';
import { multiPaxosMutants } from '../replication/paxos/multi-paxos/mutants.js';
import { registerMutants } from '../replication/paxos/register/mutants.js';
import { paxosMutants } from '../replication/paxos/single-decree/mutants.js';
import { lineMutants } from '../replication/raft/line-mutants.js';
import { raftMutants } from '../replication/raft/mutants.js';
import { nodeMutants } from '../replication/raft/node-mutants.js';
import { overlapMutants } from '../replication/raft/overlap-mutants.js';
import { tooLargeMutants } from '../replication/raft/too-large-mutants.js';
import { clientSessionMutants } from '../replication/sessions/mutants.js';
import { zabMutants } from '../replication/zab/mutants.js';
import { coordinationMutants } from '../services/coordination/mutants.js';
import { primaryBackupMutants } from '../services/primary-backup/mutants.js';
import { embeddedStreamMutants } from '../services/stream/embedded/mutants.js';
import { branchesMutants } from '../services/transaction/branches-mutants.js';
import { commitMutants } from '../services/transaction/commit/mutants.js';
import { messagesMutants } from '../services/transaction/messages/mutants.js';
import { paxosCommitMutants } from '../services/transaction/paxos-commit/mutants.js';
import { httpMutants } from '../traffic/http/mutants.js';
import { servingMutants } from '../traffic/http/serving-mutants.js';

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
