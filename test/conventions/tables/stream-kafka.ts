import { systemClock } from '../../../src/entries/core.js';
import { kafkaStreams } from '../../../src/entries/stream/kafka.js';
import { FakeKafka } from '../../services/stream/kafka/fake-kafka.js';
import type { Tables } from '../table.js';

export default {
  'quorate/stream/kafka': {
    plain: ``,
    rows: {
      kafkaStreams: {
        make: (more) => kafkaStreams({ kafka: new FakeKafka(systemClock), ...more }),
        waits: { streams: 'the Streams of quorate/stream' },
        fails: 'passes onError and log to Streams',
      },
    },
  },
} satisfies Tables;
