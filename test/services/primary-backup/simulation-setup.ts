import { scenarioOf } from './simulation-scenario.ts';
import { runScenario, type PrimaryBackupResult } from './simulation.ts';

export const runSeed = (seed: number): PrimaryBackupResult => runScenario(scenarioOf({ seed }));
