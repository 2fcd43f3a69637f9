/**
 * Tools to test distributed code: a virtual clock, seeded simulations, a model checker, a linearizability checker,
 * message replay and conformance kits.
 *
 * @module testing
 */
export { ConformanceError, type ConformanceCase } from '../tools/testing/conformance/case.ts';
export type {
  TransportNetwork,
  TransportSetup,
  TransportSupports,
} from '../tools/testing/conformance/transport-fixture.ts';
export { transportCases } from '../tools/testing/conformance/transport.ts';
export type { JournalPlace, JournalSetup, JournalSupports } from '../tools/testing/conformance/journal-fixture.ts';
export { journalCases } from '../tools/testing/conformance/journal.ts';
export type { StorePlace, StoreSetup } from '../tools/testing/conformance/store-fixture.ts';
export { productionCases, type ProductionSetup } from '../tools/testing/conformance/production.ts';
export type { DisruptedPlace } from '../tools/testing/conformance/production-disruptions.ts';
export type { CountedPlace } from '../tools/testing/conformance/production-load.ts';
export { storeCases } from '../tools/testing/conformance/store.ts';
export type { JobEnginePlace } from '../tools/testing/conformance/job-fixture.ts';
export { jobEngineCases, type JobEngineSetup } from '../tools/testing/conformance/job-engine.ts';
export { streamEngineCases } from '../tools/testing/conformance/stream/engine.ts';
export type { StreamEnginePlace, StreamEngineSetup } from '../tools/testing/conformance/stream/engine.ts';
export { clockCases, type ClockSetup, type ClockSupports } from '../tools/testing/conformance/clock.ts';
export type { MachineInputs, MachineSetup } from '../tools/testing/conformance/machine-run.ts';
export { machineCases, type MachineSupports } from '../tools/testing/conformance/machine.ts';
export { exponentialTrace, type ExponentialTraceOptions } from '../tools/testing/detector/exponential-trace.ts';
export { measureDetector } from '../tools/testing/detector/measure.ts';
export type { Estimate, MeasureDetectorOptions, MeasuredDetector } from '../tools/testing/detector/measure.ts';
export type { HeartbeatTrace } from '../tools/testing/detector/trace.ts';
export { wideAreaTrace, type WideAreaTraceOptions } from '../tools/testing/detector/wide-area-trace.ts';
export { RecordingTransport, type RecordingOptions } from '../tools/testing/recorder/record.ts';
export { formatRecording, parseRecording } from '../tools/testing/recorder/recording.ts';
export type { RecordedEvent, Recording } from '../tools/testing/recorder/recording.ts';
export { replayRecording } from '../tools/testing/recorder/replay.ts';
export type { ReplayOptions, ReplayPace, ReplayResult } from '../tools/testing/recorder/replay.ts';
export { raftReplayRules, zabReplayRules } from '../tools/testing/recorder/raft-rules.ts';
export type { Normalise, ReplayRules } from '../tools/testing/recorder/rules.ts';
export { SimulatedDisk, type SimulatedCheckpoint } from '../tools/testing/simulation/disk.ts';
export { defaultWeights, nemesis } from '../tools/testing/simulation/faults.ts';
export type {
  Fault,
  Link,
  NemesisOptions,
  NemesisWeights,
  Range,
  TimedFault,
} from '../tools/testing/simulation/faults.ts';
export { calmConditions, defaultConditions, type Conditions } from '../tools/testing/simulation/network.ts';
export { explore } from '../tools/testing/explorer/explore.ts';
export { exploreMachines } from '../tools/testing/explorer/explore-machines.ts';
export type {
  Envelope,
  ExploredNode,
  HistoryModel,
  MachineModel,
  MachinesState,
  NetworkModel,
} from '../tools/testing/explorer/machine-model.ts';
export type { MachineSymmetry, Rename } from '../tools/testing/explorer/machine-symmetry.ts';
export { always, eventually, sometimes } from '../tools/testing/explorer/model.ts';
export type { Model, Properties, Property, PropertyKind } from '../tools/testing/explorer/model.ts';
export { formatPath } from '../tools/testing/explorer/format-path.ts';
export type {
  ExploreOptions,
  ExploreProgress,
  ExploreResult,
  PropertyResult,
  StopReason,
} from '../tools/testing/explorer/result.ts';
export type { Step } from '../tools/testing/explorer/space.ts';
export type { Symmetry } from '../tools/testing/explorer/symmetry.ts';
export { InvariantViolation } from '../tools/testing/simulation/protocol.ts';
export type { SimulatedHost, SimulatedProtocol } from '../tools/testing/simulation/protocol.ts';
export type { InferredScenario, Scenario, ScenarioChecks } from '../tools/testing/simulation/scenario.ts';
export { defineModel } from '../tools/testing/cluster-model.ts';
export type { ClusterModel, ClusterState, Predicates, Protocol } from '../tools/testing/cluster-model.ts';
export { shrink } from '../tools/testing/simulation/shrink.ts';
export { simulate, SimulationError } from '../tools/testing/simulation/simulate.ts';
export type { SimulateOptions, SimulateResult } from '../tools/testing/simulation/simulate.ts';
export { Simulation, type SentMessage, type SimulationOptions } from '../tools/testing/simulation/simulation.ts';
export { formatEvent, type TraceEvent } from '../tools/testing/simulation/trace.ts';
export { VirtualClock } from '../tools/testing/virtual-clock.ts';
export { canonicalText } from '../tools/testing/linearizability/canonical.ts';
export { checkLinearizability } from '../tools/testing/linearizability/check.ts';
export type { LinearizabilityOptions, LinearizabilityResult } from '../tools/testing/linearizability/check.ts';
export type { History, HistoryOperation, OperationBase } from '../tools/testing/linearizability/history.ts';
export { parseKeyValueHistory, type KeyValueOperation } from '../tools/testing/linearizability/json-lines.ts';
export type { Mistake } from '../tools/testing/linearizability/validation.ts';
export type { Hindsight, HindsightOperation, SequentialModel } from '../tools/testing/linearizability/model.ts';
export { casRegisterModel, keyValueModel, lockModel, registerModel } from '../tools/testing/linearizability/models.ts';
export type {
  CasRegisterInput,
  Held,
  KeyValueInput,
  KeyValueOutput,
  KeyValueState,
  LockInput,
  LockOutput,
  LockState,
  RegisterInput,
} from '../tools/testing/linearizability/models.ts';
export { HistoryRecorder, type HistoryRecorderOptions } from '../tools/testing/linearizability/recorder.ts';
export type { Describe } from '../tools/testing/linearizability/labels.ts';
export { renderTimeline, type TimelineOptions } from '../tools/testing/linearizability/timeline.ts';
export { queueModel, type QueueState } from '../tools/testing/linearizability/queue.ts';
export type { QueueInput, QueueOutput } from '../tools/testing/linearizability/queue-lifetimes.ts';
