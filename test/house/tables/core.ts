import type { Tables } from '../table.js';

export default {
  'quorate/core': {
    plain: `BaseMachine ClosedError DURATIONS_MS EventQueue FEATURES Gathered Histogram Interruptible InvalidOptionError
      LinkedMap MAX_COUNT_BYTES MAX_NODE_ID_LENGTH MalformedError NOTHING NumberMap OverloadedError QuorateError
      SEALED TimeoutError addEffect allocateBytes checkBoolean checkBytes checkClock checkFunction checkKey
      checkList checkNodeId checkNumber checkOptionNames checkOptions checkRecord checkSchema checkSignal
      compactBytes copyBytes crc32 crc32Word describeIssues describeValue doubling formatAddress holdProcess
      inMicrotask isBytes isCount isIdentity isNodeId isPlain isQuorateError isSealed isShortage isTemporary
      joinBytes loadOptional nextRandom nextUint32 onAbort onDeadline parseAddress pause pickOptions piecesOf
      readBody readCount readText reasonOf seedRandom seededRandom streamOf systemClock systemNow systemRandom
      systemSeed tell toLog trySend wellFormed withAnySignal writeCount
      causesOf httpStatusOf isFinal meaningOf wasNotSent`,
    rows: {
      checkOptionKeys: { make: 'it is the check of options itself' },
      reporter: { make: 'it reads the options of its caller', fails: 'it is the way to report itself' },
      warn: { make: 'it reads the options of its caller' },
    },
  },
} satisfies Tables;
