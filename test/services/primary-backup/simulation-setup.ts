import { scenarioOf } from './simulation-scenario.js';
import { runScenario, type PrimaryBackupResult } from './simulation.js';

export const runSeed = (seed: number): PrimaryBackupResult => runScenario(scenarioOf({ seed }));
