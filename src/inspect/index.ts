/**
 * Shows whether a cluster is well, to people as a page and to programs as JSON; answers the probes of orchestrators; and lets operators
 * steer it.
 *
 * @module inspect
 */
export { inspect } from './inspect.js';
export type { Inspection } from './inspect.js';
export type { InspectOptions, MetricsSource } from './options.js';
export type { Token } from './tokens.js';
export type { Parts } from './parts.js';
export type { CommandArguments, Part, PartArgument, PartChecks, PartCommand, PartEvent, Verdict } from './part.js';
export type { CommandRecord } from './commands.js';
export { balancerPart } from './kinds/balancer.js';
export { coordinationPart } from './kinds/coordination.js';
export type { ClusterView, MemberView } from './cluster.js';
export type { InspectedEvent, MemberEvent } from './events.js';
export type { Json } from './to-json.js';
