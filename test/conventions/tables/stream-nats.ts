import { isQuorateError } from '../../../src/entries/core.ts';
import { connectNatsStreams } from '../../../src/entries/stream/nats.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/stream/nats': {
    plain: ``,
    rows: {
      connectNatsStreams: {
        async make(more) {
          try {
            return await connectNatsStreams({ servers: `nats://127.0.0.1:${(await freePorts(1))[0]}`, ...more });
          } catch (error) {
            if (!isQuorateError(error, 'unavailable')) throw error;
            return null;
          }
        },
        waits: { streams: 'the Streams of quorate/stream, and the same EngineCalls as of connectEtcd' },
        fails: 'passes onError and log to Streams',
        protects: ['token', 'password', 'tls'],
      },
    },
  },
} satisfies Tables;
