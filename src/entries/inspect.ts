/**
 * Shows cluster health on a status page and as JSON, answers liveness and readiness probes, and lets operators
 * control the cluster.
 *
 * @module inspect
 */
export { inspect, type Inspection } from '../tools/inspect/inspect.ts';
export type { InspectOptions, MetricsSource } from '../tools/inspect/options.ts';
export type { Token } from '../traffic/http/tokens.ts';
export type { Parts, PartsOrEngines } from '../tools/inspect/parts.ts';
export type {
  CommandArguments,
  Part,
  PartArgument,
  PartChecks,
  PartCommand,
  PartEvent,
  Verdict,
} from '../tools/inspect/part.ts';
export type { CommandRecord } from '../tools/inspect/commands.ts';
export { balancerPart } from '../tools/inspect/kinds/balancer.ts';
export { coordinationPart } from '../tools/inspect/kinds/coordination.ts';
export type { DeadLetter, JobsView, QueueView } from '../tools/inspect/kinds/jobs.ts';
export type { GroupView, StreamsView } from '../tools/inspect/kinds/streams.ts';
export type { EngineView } from '../tools/inspect/kinds/engine-reader.ts';
export type { ClusterView, MemberView, StoreView } from '../tools/inspect/cluster.ts';
export type { InspectedEvent, MemberEvent } from '../tools/inspect/events.ts';
export type { Json } from '../tools/inspect/to-json.ts';
export type { Inspected } from '../tools/inspect/app.ts';
