import * as raft from '../../../src/entries/raft.ts';
import { simulateMultiPaxos } from '../../paxos/multi-paxos/simulation.ts';
import { simulateRegisters } from '../../paxos/register/register-simulation.ts';
import { simulateFastPaxos, simulatePaxos } from '../../paxos/single-decree/simulation.ts';
import { scenarioOf } from '../../raft/raft-scenario.ts';
import { runScenario } from '../../raft/raft-simulation.ts';
import { zabRunOf } from '../../replication/zab/scenario.ts';
import { scenarioOf as primaryBackupScenarioOf } from '../../services/primary-backup/simulation-scenario.ts';
import { runScenario as runPrimaryBackup } from '../../services/primary-backup/simulation.ts';
import { simulatePaxosCommit } from '../../services/transaction/paxos-commit/simulation.ts';
import { explainScenario } from './sim-raft.ts';

/** The options that `npm run sim` passes to a protocol's simulation. */
export interface SimulationFlags {
  /** @defaultValue derived from the seed */
  readonly nodes?: number;
  /** How long faults are injected, in simulated milliseconds. @defaultValue depends on the protocol */
  readonly faultyMs?: number;
  /** Client requests per simulated second. @defaultValue depends on the protocol */
  readonly entriesPerSecond?: number;
  /** Whether to use the default options and fault rates instead of deriving them from the seed. */
  readonly moderate?: boolean;
}

/** The settings of a single run. */
export interface SeededRun extends SimulationFlags {
  readonly seed: number;
}

/** The statistics of a run. */
export interface RunResult {
  /** The number of inputs that the machines processed. */
  readonly steps: number;
  readonly simulatedMs: number;
  /** A hash of everything that happened. */
  readonly trace: number;
}

/** A protocol that `npm run sim` can run. */
export interface SimulatedProtocol {
  /** The protocol's test folder, relative to `test`. */
  readonly folder: string;
  /** Runs one seed to completion. Throws if an invariant is violated. */
  readonly run: (run: SeededRun) => RunResult;
  /** Describes a failing run in more detail. @defaultValue only the error from `run` is shown */
  readonly explain?: (run: SeededRun) => string;
}

/** The protocols by name: one entry is all that `npm run sim -- NAME` needs. */
export const simulations: Readonly<Record<string, SimulatedProtocol>> = {
  raft: {
    folder: 'raft',
    run: (run) => runScenario(scenarioOf(run), raft),
    explain: (run) => explainScenario(scenarioOf(run), raft),
  },
  zab: {
    folder: 'replication/zab',
    run: (run) => runScenario(...zabRunOf(run)),
    explain: (run) => explainScenario(...zabRunOf(run)),
  },
  'primary-backup': { folder: 'services/primary-backup', run: (run) => runPrimaryBackup(primaryBackupScenarioOf(run)) },
  paxos: { folder: 'paxos/single-decree', run: simulatePaxos },
  'fast-paxos': { folder: 'paxos/single-decree', run: simulateFastPaxos },
  'multi-paxos': { folder: 'paxos/multi-paxos', run: (run) => simulateMultiPaxos(run) },
  registers: { folder: 'paxos/register', run: simulateRegisters },
  'paxos-commit': { folder: 'services/transaction/paxos-commit', run: simulatePaxosCommit },
};
