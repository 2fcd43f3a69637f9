import type { Tables } from '../table.js';

export default {
  'quorate/testing': {
    plain: `ConformanceError SimulatedDisk SimulationError VirtualClock always calmConditions canonicalText
      casRegisterModel clockCases defaultConditions defaultWeights defineModel eventually formatEvent
      formatPath formatRecording journalCases keyValueModel lockModel machineCases parseKeyValueHistory
      parseRecording queueModel raftReplayRules registerModel shrink sometimes storeCases transportCases`,
    rows: {},
  },
} satisfies Tables;
