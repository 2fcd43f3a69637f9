import { isQuorateError } from '../../../src/entries/core.ts';
import { connectPostgresStreams, sqlStreams } from '../../../src/entries/stream/sql.ts';
import { Database } from '../../../src/entries/sql.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Tables } from '../table.ts';

const database = new Database({ dialect: 'postgres', connect: () => new Promise(() => {}) });
const AS_STREAMS = { waits: { streams: 'the Streams of quorate/stream' }, fails: 'passes onError and log to Streams' };

export default {
  'quorate/stream/sql': {
    plain: ``,
    rows: {
      sqlStreams: { make: (more) => sqlStreams({ database, ...more }), ...AS_STREAMS },
      connectPostgresStreams: {
        async make(more) {
          try {
            return await connectPostgresStreams({ url: `postgres://127.0.0.1:${(await freePorts(1))[0]}`, ...more });
          } catch (error) {
            if (!isQuorateError(error, 'unavailable')) throw error;
            return null;
          }
        },
        ...AS_STREAMS,
        protects: ['tls'],
      },
    },
  },
} satisfies Tables;
