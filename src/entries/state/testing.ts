/**
 * Tests a replicated state without sockets, files or waiting. Runs one member, or a cluster with faults, on a virtual
 * clock.
 *
 * @module state/testing
 */
export type { Fault, FaultOptions } from '../../tools/testing/state/faults.js';
export type { TestCaller, TestClient, TestMember } from '../../tools/testing/state/handles.js';
export type { Disturbances } from '../../tools/testing/state/network.js';
export { openTestCluster } from '../../tools/testing/state/open-cluster.js';
export type { TestClusterOptions, TestStateOptions } from '../../tools/testing/state/options.js';
export type { TestCluster } from '../../tools/testing/state/test-cluster.js';
export { openTestState, type TestState } from '../../tools/testing/state/test-state.js';
export type { TestTime } from '../../tools/testing/state/test-time.js';
export type { RunOptions } from '../../tools/testing/state/time-driver.js';
