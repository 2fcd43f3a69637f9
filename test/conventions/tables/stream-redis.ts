import { isQuorateError } from '../../../src/entries/core.ts';
import { connectRedisStreams } from '../../../src/entries/stream/redis.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/stream/redis': {
    plain: ``,
    rows: {
      connectRedisStreams: {
        async make(more) {
          try {
            return await connectRedisStreams({ url: `redis://127.0.0.1:${(await freePorts(1))[0]}`, ...more });
          } catch (error) {
            if (!isQuorateError(error, 'unavailable')) throw error;
            return null;
          }
        },
        waits: { streams: 'the Streams of quorate/stream, and the same EngineCalls as of connectEtcd' },
        fails: 'passes onError and log to Streams',
        protects: ['password', 'tls'],
      },
    },
  },
} satisfies Tables;
