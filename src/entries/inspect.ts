/**
 * Shows cluster health on a status page and as JSON, answers liveness and readiness probes, and lets operators
 * control the cluster.
 *
 * @module inspect
 */
export { inspect, type Inspection } from '../tools/inspect/inspect.js';
export type { InspectOptions, MetricsSource } from '../tools/inspect/options.js';
export type { Token } from '../traffic/http/tokens.js';
export type { Parts, PartsOrEngines } from '../tools/inspect/parts.js';
export type {
  CommandArguments,
  Part,
  PartArgument,
  PartChecks,
  PartCommand,
  PartEvent,
  Verdict,
} from '../tools/inspect/part.js';
export type { CommandRecord } from '../tools/inspect/commands.js';
export { balancerPart } from '../tools/inspect/kinds/balancer.js';
export { coordinationPart } from '../tools/inspect/kinds/coordination.js';
export type { DeadLetter, JobsView, QueueView } from '../tools/inspect/kinds/jobs.js';
export type { GroupView, StreamsView } from '../tools/inspect/kinds/streams.js';
export type { EngineView } from '../tools/inspect/kinds/engine-reader.js';
export type { ClusterView, MemberView, StoreView } from '../tools/inspect/cluster.js';
export type { InspectedEvent, MemberEvent } from '../tools/inspect/events.js';
export type { Json } from '../tools/inspect/to-json.js';
export type { Inspected } from '../tools/inspect/app.js';
