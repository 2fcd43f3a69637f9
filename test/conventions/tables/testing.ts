import { NOTHING } from '../../../src/entries/core.ts';
import { FixedTimeout } from '../../../src/entries/detector.ts';
import {
  checkLinearizability,
  explore,
  exploreMachines,
  exponentialTrace,
  HistoryRecorder,
  measureDetector,
  productionCases,
  nemesis,
  RecordingTransport,
  registerModel,
  renderTimeline,
  replayRecording,
  simulate,
  Simulation,
  wideAreaTrace,
} from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import type { Tables } from '../table.ts';

const nodes = ['a'];
const machine = { step() {}, take: () => NOTHING, state: () => ({}), wakeAt: Infinity };
const model = { nodes, initialState: () => ({}), create: () => machine };
const protocol = { start: () => ({ machine, application: null }), deliver() {}, check() {} };
const trace = { seed: 1, heartbeats: 2000 };

export default {
  'quorate/testing': {
    plain: `ConformanceError SimulatedDisk SimulationError VirtualClock always calmConditions canonicalText
      casRegisterModel clockCases defaultConditions defaultWeights defineModel eventually formatEvent
      formatPath formatRecording jobEngineCases journalCases keyValueModel lockModel machineCases parseKeyValueHistory
      parseRecording queueModel raftReplayRules zabReplayRules
      registerModel shrink sometimes storeCases streamEngineCases
      transportCases`,
    rows: {
      checkLinearizability: { make: (more) => checkLinearizability([], registerModel(0), more) },
      productionCases: { make: (more) => productionCases(more) },
      explore: { make: (more) => explore({ initial: [0], next() {} }, more) },
      exploreMachines: { make: (more) => exploreMachines(model, more) },
      exponentialTrace: { make: (more) => exponentialTrace({ ...trace, ...more }) },
      HistoryRecorder: { make: (more) => new HistoryRecorder(more) },
      InvariantViolation: { make: 'an error, whose options are those of Error' },
      measureDetector: {
        make: (more) => measureDetector(new FixedTimeout({ timeoutMs: 2000 }), exponentialTrace(trace), more),
      },
      nemesis: { make: (more) => nemesis({ seed: 1, nodes, durationMs: 1, ...more }) },
      RecordingTransport: { make: (more) => new RecordingTransport(new MemoryNetwork().transport('a'), more) },
      renderTimeline: { make: (more) => renderTimeline([], checkLinearizability([], registerModel(0)), more) },
      replayRecording: {
        waits: {
          call: {
            prepare({ clock }) {
              const network = new MemoryNetwork();
              const events = [{ type: 'peer', at: 60_000, channel: 'c', peer: 'b', up: true }] as const;
              const open = (id: string) => network.transport(id);
              return {
                call: (options) => replayRecording({ node: 'a', events, cut: false }, { open, clock, ...options }),
              };
            },
          },
        },
      },
      simulate: { make: (more) => simulate({ ...model, seeds: 1, durationMs: 1, ...more }) },
      Simulation: { make: (more) => new Simulation({ seed: 1, nodes, ...more }, protocol) },
      wideAreaTrace: { make: (more) => wideAreaTrace({ ...trace, bursts: false, ...more }) },
    },
  },
} satisfies Tables;
