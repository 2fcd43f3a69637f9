import { isQuorateError } from '../../../src/entries/core.ts';
import { connectPostgresJobs, sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { Database } from '../../../src/entries/sql.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

const database = new Database({ dialect: 'postgres', connect: () => new Promise(() => {}) });
const AS_JOBS = { waits: { queues: 'the Jobs of quorate/jobs' }, fails: 'passes onError and log to Jobs' };

export default {
  'quorate/jobs/sql': {
    plain: ``,
    rows: {
      sqlJobs: { make: (more) => sqlJobs({ database, ...more }), ...AS_JOBS },
      connectPostgresJobs: {
        async make(more) {
          try {
            return await connectPostgresJobs({ url: `postgres://127.0.0.1:${(await freePorts(1))[0]}`, ...more });
          } catch (error) {
            if (!isQuorateError(error, 'unavailable')) throw error;
            return null;
          }
        },
        ...AS_JOBS,
        protects: ['tls'],
      },
    },
  },
} satisfies Tables;
