/**
 * A process supervisor: starts programs, restarts them when they exit, and upgrades them without downtime. Needs
 * Node.js on Linux.
 *
 * @module supervisor
 */
export { openAgent, type Agent } from '../tools/supervisor/agent/agent.js';
export type { AgentEvent } from '../tools/supervisor/agent/events.js';
export type { AgentOptions, ProgramOptions } from '../tools/supervisor/agent/options.js';
export { AgentClient, type FoundStatus } from '../tools/supervisor/agent/agent-client.js';
export type { VersionSource } from '../tools/supervisor/agent/source.js';
export type { AgentStatus, ProgramStatus } from '../tools/supervisor/agent/status.js';
export type { EndedRun } from '../tools/supervisor/agent/supervised-program.js';
export { Fleet, type FleetOptions } from '../tools/supervisor/fleet/fleet.js';
export type { FleetMember } from '../tools/supervisor/fleet/fleet-member.js';
export type { FleetPlan, FleetProgram, FleetStatus, HostProgram, HostRecord } from '../tools/supervisor/fleet/view.js';
export { notifySupervisor, type Notice } from '../tools/supervisor/notify.js';
export type { GrowingWaitsOptions } from '../tools/supervisor/restarts/restart-backoff.js';
export type { IntensityOptions } from '../tools/supervisor/restarts/intensity.js';
export type { Exit, ProgramState, RestartKind, RestartStrategy } from '../tools/supervisor/restarts/supervision.js';
export type { Measure, RolloutOptions, RolloutRecord } from '../tools/supervisor/rollout/rollout.js';
export type { Gate, RolloutStatus } from '../tools/supervisor/rollout/upgrades.js';
