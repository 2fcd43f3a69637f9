/**
 * Tests a replicated state without sockets, files or waiting. Runs one member, or a cluster with faults, on a virtual
 * clock.
 *
 * @module state/testing
 */
export type { Fault, FaultOptions } from '../../tools/testing/state/faults.ts';
export type { TestCaller, TestClient, TestMember } from '../../tools/testing/state/handles.ts';
export type { Disturbances } from '../../tools/testing/state/network.ts';
export { openTestCluster } from '../../tools/testing/state/open-cluster.ts';
export type { TestClusterOptions, TestStateOptions } from '../../tools/testing/state/options.ts';
export type { TestCluster } from '../../tools/testing/state/test-cluster.ts';
export { openTestState, type TestState } from '../../tools/testing/state/test-state.ts';
export type { TestTime } from '../../tools/testing/state/test-time.ts';
export type { RunOptions } from '../../tools/testing/state/time-driver.ts';
