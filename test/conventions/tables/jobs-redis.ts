import { isQuorateError } from '../../../src/entries/core.ts';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

export default {
  'quorate/jobs/redis': {
    plain: ``,
    rows: {
      connectRedisJobs: {
        async make(more) {
          try {
            return await connectRedisJobs({ url: `redis://127.0.0.1:${(await freePorts(1))[0]}`, ...more });
          } catch (error) {
            if (!isQuorateError(error, 'unavailable')) throw error;
            return null;
          }
        },
        waits: { queues: 'the Jobs of quorate/jobs, and the same EngineCalls as of connectEtcd' },
        fails: 'passes onError and log to Jobs',
        protects: ['password', 'tls'],
      },
    },
  },
} satisfies Tables;
