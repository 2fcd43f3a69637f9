import * as raft from '../../../src/entries/raft.js';
import { simulateMultiPaxos } from '../../replication/paxos/multi-paxos/simulation.js';
import { simulateRegisters } from '../../replication/paxos/register/register-simulation.js';
import { simulateFastPaxos, simulatePaxos } from '../../replication/paxos/single-decree/simulation.js';
import { scenarioOf } from '../../replication/raft/raft-scenario.js';
import { runScenario } from '../../replication/raft/raft-simulation.js';
import { zabRunOf } from '../../replication/zab/scenario.js';
import { scenarioOf as primaryBackupScenarioOf } from '../../services/primary-backup/simulation-scenario.js';
import { runScenario as runPrimaryBackup } from '../../services/primary-backup/simulation.js';
import { simulatePaxosCommit } from '../../services/transaction/paxos-commit/simulation.js';
import { explainScenario } from './sim-raft.js';

/** What `npm run sim` can say of the runs of a protocol. */
export interface SimulationFlags {
  /** @defaultValue by the seed */
  readonly nodes?: number;
  /** How long faults happen, in simulated milliseconds. @defaultValue that of the protocol */
  readonly faultyMs?: number;
  /** How much clients ask in a simulated second. @defaultValue that of the protocol */
  readonly entriesPerSecond?: number;
  /** Whether options and faults are the moderate ones that the defaults have, and not drawn by the seed. */
  readonly moderate?: boolean;
}

/** One run: that of a seed. */
export interface SeededRun extends SimulationFlags {
  readonly seed: number;
}

/** What a run did. */
export interface RunResult {
  /** Inputs that machines took. */
  readonly steps: number;
  readonly simulatedMs: number;
  /** A hash of everything that happened. */
  readonly trace: number;
}

/** A protocol that `npm run sim` knows. */
export interface SimulatedProtocol {
  /** Where its tests are, below `test`. */
  readonly folder: string;
  /** Runs a seed to its end; throws when something that must hold does not. */
  readonly run: (run: SeededRun) => RunResult;
  /** What a failing run takes, for people. @defaultValue what `run` throws says it all */
  readonly explain?: (run: SeededRun) => string;
}

/** The protocols by name: one entry is all that `npm run sim -- NAME` needs. */
export const simulations: Readonly<Record<string, SimulatedProtocol>> = {
  raft: {
    folder: 'replication/raft',
    run: (run) => runScenario(scenarioOf(run), raft),
    explain: (run) => explainScenario(scenarioOf(run), raft),
  },
  zab: {
    folder: 'replication/zab',
    run: (run) => runScenario(...zabRunOf(run)),
    explain: (run) => explainScenario(...zabRunOf(run)),
  },
  'primary-backup': { folder: 'services/primary-backup', run: (run) => runPrimaryBackup(primaryBackupScenarioOf(run)) },
  paxos: { folder: 'replication/paxos/single-decree', run: simulatePaxos },
  'fast-paxos': { folder: 'replication/paxos/single-decree', run: simulateFastPaxos },
  'multi-paxos': { folder: 'replication/paxos/multi-paxos', run: (run) => simulateMultiPaxos(run) },
  registers: { folder: 'replication/paxos/register', run: simulateRegisters },
  'paxos-commit': { folder: 'services/transaction/paxos-commit', run: simulatePaxosCommit },
};
