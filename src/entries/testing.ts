/**
 * Tools to test distributed code: a virtual clock, seeded simulations, a model checker, a linearizability checker,
 * message replay and conformance kits.
 *
 * @module testing
 */
export { ConformanceError, type ConformanceCase } from '../tools/testing/conformance/case.js';
export type {
  TransportNetwork,
  TransportSetup,
  TransportSupports,
} from '../tools/testing/conformance/transport-fixture.js';
export { transportCases } from '../tools/testing/conformance/transport.js';
export type { JournalPlace, JournalSetup, JournalSupports } from '../tools/testing/conformance/journal-fixture.js';
export { journalCases } from '../tools/testing/conformance/journal.js';
export type { StorePlace, StoreSetup } from '../tools/testing/conformance/store-fixture.js';
export { productionCases, type ProductionSetup } from '../tools/testing/conformance/production.js';
export type { DisruptedPlace } from '../tools/testing/conformance/production-disruptions.js';
export type { CountedPlace } from '../tools/testing/conformance/production-load.js';
export { storeCases } from '../tools/testing/conformance/store.js';
export type { JobEnginePlace } from '../tools/testing/conformance/job-fixture.js';
export { jobEngineCases, type JobEngineSetup } from '../tools/testing/conformance/job-engine.js';
export { streamEngineCases } from '../tools/testing/conformance/stream/engine.js';
export type { StreamEnginePlace, StreamEngineSetup } from '../tools/testing/conformance/stream/engine.js';
export { clockCases, type ClockSetup, type ClockSupports } from '../tools/testing/conformance/clock.js';
export type { MachineInputs, MachineSetup } from '../tools/testing/conformance/machine-run.js';
export { machineCases, type MachineSupports } from '../tools/testing/conformance/machine.js';
export { exponentialTrace, type ExponentialTraceOptions } from '../tools/testing/detector/exponential-trace.js';
export { measureDetector } from '../tools/testing/detector/measure.js';
export type { Estimate, MeasureDetectorOptions, MeasuredDetector } from '../tools/testing/detector/measure.js';
export type { HeartbeatTrace } from '../tools/testing/detector/trace.js';
export { wideAreaTrace, type WideAreaTraceOptions } from '../tools/testing/detector/wide-area-trace.js';
export { RecordingTransport, type RecordingOptions } from '../tools/testing/recorder/record.js';
export { formatRecording, parseRecording } from '../tools/testing/recorder/recording.js';
export type { RecordedEvent, Recording } from '../tools/testing/recorder/recording.js';
export { replayRecording } from '../tools/testing/recorder/replay.js';
export type { ReplayOptions, ReplayPace, ReplayResult } from '../tools/testing/recorder/replay.js';
export { raftReplayRules, zabReplayRules } from '../tools/testing/recorder/raft-rules.js';
export type { Normalise, ReplayRules } from '../tools/testing/recorder/rules.js';
export { SimulatedDisk, type SimulatedCheckpoint } from '../tools/testing/simulation/disk.js';
export { EventQueue } from '../base/collections/event-queue.js';
export { defaultWeights, nemesis } from '../tools/testing/simulation/faults.js';
export type {
  Fault,
  Link,
  NemesisOptions,
  NemesisWeights,
  Range,
  TimedFault,
} from '../tools/testing/simulation/faults.js';
export { calmConditions, defaultConditions, type Conditions } from '../tools/testing/simulation/network.js';
export { explore } from '../tools/testing/explorer/explore.js';
export { exploreMachines } from '../tools/testing/explorer/explore-machines.js';
export type {
  Envelope,
  ExploredNode,
  HistoryModel,
  MachineModel,
  MachinesState,
  NetworkModel,
} from '../tools/testing/explorer/machine-model.js';
export type { MachineSymmetry, Rename } from '../tools/testing/explorer/machine-symmetry.js';
export { always, eventually, sometimes } from '../tools/testing/explorer/model.js';
export type { Model, Properties, Property, PropertyKind } from '../tools/testing/explorer/model.js';
export { formatPath } from '../tools/testing/explorer/format-path.js';
export type {
  ExploreOptions,
  ExploreProgress,
  ExploreResult,
  PropertyResult,
  StopReason,
} from '../tools/testing/explorer/result.js';
export type { Step } from '../tools/testing/explorer/space.js';
export type { Symmetry } from '../tools/testing/explorer/symmetry.js';
export { InvariantViolation } from '../tools/testing/simulation/protocol.js';
export type { SimulatedHost, SimulatedProtocol } from '../tools/testing/simulation/protocol.js';
export type { InferredScenario, Scenario, ScenarioChecks } from '../tools/testing/simulation/scenario.js';
export { defineModel } from '../tools/testing/cluster-model.js';
export type { ClusterModel, ClusterState, Predicates, Protocol } from '../tools/testing/cluster-model.js';
export { shrink } from '../tools/testing/simulation/shrink.js';
export { simulate, SimulationError } from '../tools/testing/simulation/simulate.js';
export type { SimulateOptions, SimulateResult } from '../tools/testing/simulation/simulate.js';
export { Simulation, type SentMessage, type SimulationOptions } from '../tools/testing/simulation/simulation.js';
export { formatEvent, type TraceEvent } from '../tools/testing/simulation/trace.js';
export { VirtualClock } from '../tools/testing/virtual-clock.js';
export { canonicalText } from '../tools/testing/linearizability/canonical.js';
export { checkLinearizability } from '../tools/testing/linearizability/check.js';
export type { LinearizabilityOptions, LinearizabilityResult } from '../tools/testing/linearizability/check.js';
export type { History, HistoryOperation, OperationBase } from '../tools/testing/linearizability/history.js';
export { parseKeyValueHistory, type KeyValueOperation } from '../tools/testing/linearizability/json-lines.js';
export type { Mistake } from '../tools/testing/linearizability/validation.js';
export type { Hindsight, HindsightOperation, SequentialModel } from '../tools/testing/linearizability/model.js';
export { casRegisterModel, keyValueModel, lockModel, registerModel } from '../tools/testing/linearizability/models.js';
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
} from '../tools/testing/linearizability/models.js';
export { HistoryRecorder, type HistoryRecorderOptions } from '../tools/testing/linearizability/recorder.js';
export type { Describe } from '../tools/testing/linearizability/labels.js';
export { renderTimeline, type TimelineOptions } from '../tools/testing/linearizability/timeline.js';
export { queueModel, type QueueState } from '../tools/testing/linearizability/queue.js';
export type { QueueInput, QueueOutput } from '../tools/testing/linearizability/queue-lifetimes.js';
