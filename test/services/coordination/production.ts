import { productionCases, type ConformanceCase, type ProductionSetup } from '../../../src/entries/testing.ts';
import { budget, isThorough } from '../../support/budget.ts';

const isFullLoad = process.env['TEST_LOAD'] === 'full';

/** Whether this run starts clusters of servers, and puts them under load. */
export const hasClusters = isThorough || isFullLoad;

/** Selects the production cases for this run. The CI gate runs only cases that need neither a cluster nor load. */
export function selectProductionCases(setup: ProductionSetup): readonly ConformanceCase[] {
  const { waiters, tasks, timeoutMs, ...atFullLoad } = setup;
  const { cutFollower, killedLeader, leavingAgent, absentStandby, promotedStandby, load, ...onOneServer } = setup;
  return productionCases(isFullLoad ? atFullLoad : budget(onOneServer, setup));
}
