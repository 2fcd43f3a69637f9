import { drained } from '../../../src/entries/core.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/core': {
    plain: `BaseMachine ClosedError Histogram InvalidOptionError MAX_NODE_ID_LENGTH MalformedError NOTHING
      OverloadedError QuorateError TimeoutError allocateBytes checkNodeId copyBytes doubling
      isNodeId isQuorateError isTemporary nextRandom parseAddress pause readText reasonOf seedRandom
      seededRandom systemClock systemSeed trySend httpStatusOf isFinal meaningOf wasNotSent`,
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
