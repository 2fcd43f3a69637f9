import {
  explore,
  exploreMachines,
  type ExploreOptions,
  type ExploreResult,
  type Model,
} from '../../../src/entries/testing.ts';
import { membershipModel, twoSuspicions } from '../../replication/membership/explorer-model.ts';
import { atomicCommitment } from './atomic-commitment.ts';
import { backupManager } from './backup-manager.ts';
import { multiPaxos } from './multi-paxos.ts';
import { paxosCommitMachines } from './paxos-commit-machines.ts';
import { paxosCommit, type PaxosCommitBug } from './paxos-commit.ts';
import { paxosMachines } from './paxos-machines.ts';
import { paxosRegister } from './paxos-register.ts';
import { acceptorsSymmetry, paxos, type PaxosBug, type PaxosState } from './paxos.ts';
import { pingPong } from './ping-pong.ts';
import { primaryBackupModels } from './primary-backup-models.ts';
import {
  adding,
  changing,
  handingOver,
  raft,
  reading,
  removingEachOther,
  serversSymmetry,
  type ExploredRaft,
  type RaftModel,
} from './raft.ts';
import { registers } from './registers.ts';
import { clientsSymmetry, singleCopyRegister } from './register.ts';
import { transactionCommit } from './transaction-commit.ts';
import { managersSymmetry, twoPhaseCommit } from './two-phase-commit.ts';
import { zabModels } from './zab/index.ts';

/** A model that can be explored by its name. */
export interface NamedModel {
  /** What `size` counts. */
  readonly sizeOf: string;
  readonly defaultSize: number;
  readonly maxSize: number;
  readonly run: (size: number, options: ExploreOptions, bug?: string) => ExploreResult<unknown>;
  /** Like `run`, with symmetry reduction, if the model supports it. */
  readonly runSymmetric?: NamedModel['run'];
  /** The names of the bugs that can be planted. */
  readonly bugs?: readonly string[];
}

/** The models by name. */
export const models: Readonly<Record<string, NamedModel>> = {
  'two-phase-commit': {
    sizeOf: 'resource managers',
    defaultSize: 3,
    maxSize: 12,
    run: (size, options) => explore(twoPhaseCommit(size), options),
    runSymmetric: (size, options) => explore({ ...twoPhaseCommit(size), symmetry: managersSymmetry(size) }, options),
  },
  'transaction-commit': {
    sizeOf: 'resource managers',
    defaultSize: 3,
    maxSize: 12,
    run: (size, options) => explore(transactionCommit(size), options),
  },
  'backup-manager': {
    sizeOf: 'resource managers',
    defaultSize: 3,
    maxSize: 8,
    run: (size, options) => explore(backupManager(size), options),
  },
  'atomic-commitment': {
    sizeOf: 'participants',
    defaultSize: 3,
    maxSize: 5,
    run: (size, options) => explore(atomicCommitment(size), options),
  },
  'atomic-commitment-forwarding': {
    sizeOf: 'participants',
    defaultSize: 2,
    maxSize: 4,
    bugs: ['afterwards'],
    run: (size, options, bug) => explore(atomicCommitment(size, bug === undefined ? 'first' : 'afterwards'), options),
  },
  paxos: {
    sizeOf: 'ballots',
    defaultSize: 2,
    maxSize: 8,
    bugs: ['lowest', 'noRaise'],
    run: (ballots, options, bug) => explore(paxosOf(ballots, bug), options),
    runSymmetric: (ballots, options, bug) =>
      explore({ ...paxosOf(ballots, bug), symmetry: acceptorsSymmetry(3) }, options),
  },
  'paxos-commit': {
    sizeOf: 'ballots',
    defaultSize: 2,
    maxSize: 4,
    bugs: ['ignoreAccepted', 'oneAcceptor'],
    run: (ballots, options, bug) =>
      explore(paxosCommit({ managers: 2, acceptors: 3, ballots, bug: bug as PaxosCommitBug }), options),
  },
  'paxos-commit-machines': {
    sizeOf: 'messages in flight',
    defaultSize: 4,
    maxSize: 10,
    run: (maxInFlight, options) =>
      exploreMachines(paxosCommitMachines({ crashes: 1, network: { maxInFlight, lossy: 1 } }), options),
  },
  'paxos-machines': {
    sizeOf: 'ballots',
    defaultSize: 3,
    maxSize: 8,
    run: (ballots, options) => exploreMachines(paxosMachines({ ballots, ...oneOfEachFault }), options),
  },
  'paxos-register': {
    sizeOf: 'clients',
    defaultSize: 2,
    maxSize: 4,
    run: (clients, options) => exploreMachines(paxosRegister(clients), options),
  },
  'single-copy-register': {
    sizeOf: 'clients',
    defaultSize: 2,
    maxSize: 8,
    run: (clients, options) => exploreMachines(singleCopyRegister(clients), options),
    runSymmetric: (clients, options) =>
      exploreMachines({ ...singleCopyRegister(clients), symmetry: clientsSymmetry(clients) }, options),
  },
  'ping-pong': {
    sizeOf: 'the highest count',
    defaultSize: 1,
    maxSize: 1000,
    run: (max, options) => exploreMachines(pingPong(max), options),
  },
  raft: {
    sizeOf: 'elections',
    defaultSize: 1,
    maxSize: 10,
    run: (elections, options) => exploreMachines(raft({ elections }), options),
    runSymmetric: (elections, options) =>
      exploreMachines({ ...raft({ elections }), symmetry: serversSymmetry() }, options),
  },
  'raft-crash': {
    sizeOf: 'elections',
    defaultSize: 1,
    maxSize: 10,
    run: (elections, options) => exploreMachines(raftCrash(elections), options),
    runSymmetric: (elections, options) =>
      exploreMachines({ ...raftCrash(elections), symmetry: serversSymmetry() }, options),
  },
  'raft-faults': raftEntry('messages in flight', 3, raftFaults),
  'raft-members': raftEntry('messages in flight', 3, raftMembers, null), // the successor is chosen by id
  'raft-addition': raftEntry('messages in flight', 3, raftAddition, serversSymmetry(3, 2)),
  'raft-removals': raftEntry('messages in flight', 3, raftRemovals, null),
  'raft-reads': raftEntry('messages in flight', 4, raftReads),
  'raft-transfer': raftEntry('messages in flight', 3, raftTransfer),
  ...zabModels,
  registers: {
    sizeOf: 'messages in flight',
    defaultSize: 4,
    maxSize: 10,
    run: (maxInFlight, options) =>
      exploreMachines(registers({ crashes: 1, network: { maxInFlight, lossy: 1, duplicating: 1 } }), options),
  },
  'multi-paxos': {
    sizeOf: 'ballots',
    defaultSize: 3,
    maxSize: 10,
    run: (ballots, options) =>
      exploreMachines(multiPaxos({ ballots, proposals: 2, network: { maxInFlight: 3, lossy: true } }), options),
  },
  'multi-paxos-faults': {
    sizeOf: 'messages in flight',
    defaultSize: 3,
    maxSize: 10,
    run: (maxInFlight, options) =>
      exploreMachines(
        multiPaxos({ ballots: 3, crashes: 1, network: { maxInFlight, lossy: 1, duplicating: 1 } }),
        options,
      ),
  },
  ...primaryBackupModels,
  membership: {
    sizeOf: 'messages in flight',
    defaultSize: 2,
    maxSize: 10,
    run: (maxInFlight, options) => exploreMachines(membershipModel(twoSuspicions(maxInFlight)), options),
  },
};

const oneOfEachFault = { crashes: 1, network: { lossy: 1, duplicating: 1 } };

function raftEntry(
  sizeOf: string,
  defaultSize: number,
  model: (size: number) => RaftModel,
  symmetry: NonNullable<RaftModel['symmetry']> | null = serversSymmetry(),
): NamedModel {
  const run: NamedModel['run'] = (size, options) => exploreMachines(model(size), options);
  const plain = { sizeOf, defaultSize, maxSize: 10, run };
  if (symmetry === null) return plain;
  return { ...plain, runSymmetric: (size, options) => exploreMachines({ ...model(size), symmetry }, options) };
}

/** Two terms, two entries, one loss, one duplication and one crash. */
function raftFaults(maxInFlight: number): RaftModel {
  const network = { maxInFlight, lossy: 1, duplicating: 1 };
  return raft({ elections: 2, requests: 2, crashes: 1, network });
}

/** Two terms, one crash, and a membership change that shrinks the cluster, in one step or by joint consensus. */
function raftMembers(maxInFlight: number): RaftModel {
  return raft({ elections: 2, crashes: 1, ask: changing, network: { maxInFlight, lossy: 1 } });
}

/** Two terms, and a third server that is added, as a learner first. */
function raftAddition(maxInFlight: number): RaftModel {
  return raft({ elections: 2, founders: 2, heartbeats: 1, ask: adding, network: { maxInFlight, lossy: 1 } });
}

/**
 * Four servers, with two leaders that each remove the other. Three terms, so that the first leader can be re-elected.
 */
export function raftRemovals(maxInFlight: number, module?: ExploredRaft): RaftModel {
  return raft({
    elections: 3,
    nodes: 4,
    requests: 2,
    ask: removingEachOther,
    mayCampaign: (id, term) => (id === 'n1' && term !== 2) || (id === 'n2' && term === 2),
    network: { ordered: true, maxInFlight, lossy: true },
    ...(module === undefined ? {} : { module }),
  });
}

/** A crash between two follower reads. */
function raftReads(maxInFlight: number): RaftModel {
  return raft({ elections: 1, requests: 3, crashes: 1, ask: reading, network: { maxInFlight, lossy: 1 } });
}

/** A leadership transfer, with a crash. */
function raftTransfer(maxInFlight: number): RaftModel {
  return raft({ elections: 1, requests: 2, crashes: 1, ask: handingOver, network: { maxInFlight, lossy: true } });
}

function raftCrash(elections: number): RaftModel {
  return raft({ elections, crashes: 1, storage: 'later' });
}

function paxosOf(ballots: number, bug: string | undefined): Model<PaxosState> {
  return paxos({ ballots, ...(bug === undefined ? {} : { bug: bug as PaxosBug }) });
}
