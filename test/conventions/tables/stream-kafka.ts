import { systemClock } from '../../../src/entries/core.ts';
import { kafkaStreams } from '../../../src/entries/stream/kafka.ts';
import { FakeKafka } from '../../services/stream/kafka/fake-kafka.ts';
import type { Tables } from '../table.ts';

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
