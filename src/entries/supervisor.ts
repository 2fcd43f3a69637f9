/**
 * A process supervisor: starts programs, restarts them when they exit, and upgrades them without downtime. Needs
 * Node.js on Linux.
 *
 * @module supervisor
 */
export { openAgent, type Agent } from '../tools/supervisor/agent/agent.ts';
export type { AgentEvent } from '../tools/supervisor/agent/events.ts';
export type { AgentOptions, ProgramOptions } from '../tools/supervisor/agent/options.ts';
export { AgentClient, type FoundStatus } from '../tools/supervisor/agent/agent-client.ts';
export type { VersionSource } from '../tools/supervisor/agent/source.ts';
export type { AgentStatus, ProgramStatus } from '../tools/supervisor/agent/status.ts';
export type { EndedRun } from '../tools/supervisor/agent/supervised-program.ts';
export { Fleet, type FleetOptions } from '../tools/supervisor/fleet/fleet.ts';
export type { FleetMember } from '../tools/supervisor/fleet/fleet-member.ts';
export type { FleetPlan, FleetProgram, FleetStatus, HostProgram, HostRecord } from '../tools/supervisor/fleet/view.ts';
export { notifySupervisor, type Notice } from '../tools/supervisor/notify.ts';
export type { GrowingWaitsOptions } from '../tools/supervisor/restarts/restart-backoff.ts';
export type { IntensityOptions } from '../tools/supervisor/restarts/intensity.ts';
export type { Exit, ProgramState, RestartKind, RestartStrategy } from '../tools/supervisor/restarts/supervision.ts';
export type { Measure, RolloutOptions, RolloutRecord } from '../tools/supervisor/rollout/rollout.ts';
export type { Gate, RolloutStatus } from '../tools/supervisor/rollout/upgrades.ts';
