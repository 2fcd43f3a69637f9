/**
 * Run programs on a machine: start them, restart them when they end, and upgrade them without an interruption. Needs Node.js on Linux.
 *
 * @module supervisor
 */
export { openAgent } from './agent/agent.js';
export type { Agent, AgentEvent } from './agent/agent.js';
export type { AgentOptions, ProgramOptions } from './agent/options.js';
export { AgentClient } from './agent/agent-client.js';
export type { FoundStatus } from './agent/agent-client.js';
export type { AgentStatus, ProgramStatus } from './agent/status.js';
export type { EndedRun } from './agent/supervised-program.js';
export { Fleet } from './fleet/fleet.js';
export type { FleetOptions } from './fleet/fleet.js';
export type { FleetMember } from './fleet/fleet-member.js';
export type { FleetPlan, FleetProgram, FleetStatus, HostProgram, HostRecord } from './fleet/view.js';
export { notifySupervisor } from './notify.js';
export type { Notice } from './notify.js';
export type { GrowingWaitsOptions } from './restarts/growing-waits.js';
export type { IntensityOptions } from './restarts/intensity.js';
export type { Exit, ProgramState, RestartKind, RestartStrategy } from './restarts/supervision.js';
export type { Measure, RolloutOptions, RolloutRecord } from './rollout/rollout.js';
export type { Gate, RolloutStatus } from './rollout/upgrades.js';
