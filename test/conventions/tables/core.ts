import { drained } from '../../../src/entries/core.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/core': {
    plain: `BaseMachine ClosedError DURATIONS_MS EventQueue FEATURES Histogram Interruptible InvalidOptionError
      LinkedMap MAX_COUNT_BYTES MAX_NODE_ID_LENGTH MalformedError NOTHING NumberMap OverloadedError QuorateError
      TimeoutError addEffect allocateBytes checkBoolean checkBytes checkClock checkFunction checkKey
      checkList checkNodeId checkNumber checkOptionNames checkOptions checkRecord checkSchema checkSignal
      compactBytes copyBytes crc32 crc32Word describeIssues describeValue doubling formatAddress holdProcess
      inMicrotask isBytes isCount isIdentity isNodeId isPlain isQuorateError isShortage isTemporary
      joinBytes nextRandom nextUint32 onAbort onDeadline parseAddress pause 
      readCount readText reasonOf seedRandom seededRandom streamOf systemClock systemNow systemRandom
      systemSeed tell trySend withAnySignal writeCount
      httpStatusOf isFinal meaningOf wasNotSent`,
    rows: {
      drained: {
        make: (extra, { keep }) => drained(keep(createTransport({ id: 'a', send() {} })).channel('c'), 'b', extra),
        waits: {
          call: {
            prepare({ keep }) {
              const sent = Promise.withResolvers<void>();
              const channel = keep(createTransport({ id: 'a', send: () => sent.promise })).channel('c');
              channel.send('b', 1);
              return { call: (options) => drained(channel, 'b', options), answer: () => sent.resolve() };
            },
          },
        },
      },
    },
  },
} satisfies Tables;
