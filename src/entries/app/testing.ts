/**
 * Runs a whole application in simulated processes, with virtual time, crashes and network partitions. A seed reproduces
 * the run. Needs Node.js.
 *
 * @module app/testing
 */
export type {
  DatabaseTestApp,
  DatabaseTestAppOptions,
  DatabaseTestHost,
  PgliteHandle,
  TestSqliteHandle,
} from '../../tools/testing/app/database/types.ts';
export { exploreFaults, type ExploreFaultsOptions, type FaultCoverage } from '../../tools/testing/app/explore.ts';
export { fake } from '../../tools/testing/app/fake.ts';
export { openTestApp } from '../../tools/testing/app/open.ts';
export type { AppFaultOptions, TestApp, TestAppOptions, TestHost } from '../../tools/testing/app/test-app.ts';
