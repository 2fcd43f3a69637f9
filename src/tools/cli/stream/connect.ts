import { borrowConnections } from '../../../io/sql/table-access.js';
import { connectNatsStreams } from '../../../services/stream/nats/connect.js';
import { connectStreams } from '../../../services/stream/node/member.js';
import { connectRedisStreams } from '../../../services/stream/redis/connect.js';
import { SqlStreams } from '../../../services/stream/sql/sql-streams.js';
import type { Streams } from '../../../services/stream/streams.js';
import { openMemberPart, openServerPart } from '../app.js';
import type { EngineOpeners } from '../engines.js';
import { usageError } from '../shell.js';
import { definedOnly, natsOptions, parseEngineUrl } from '../store/connect.js';

/** How the `quorate stream` command connects to each kind of engine. */
export const STREAM_ENGINES: EngineOpeners<Streams> = {
  noun: 'streams',
  tables: ['quorate_stream', 'streams'],
  sql: (options, schema) => new SqlStreams({ ...borrowConnections(options.database), schema }, options),
  app: (choice) => openServerPart('streams', choice),
  members: (options, choice) => openMemberPart('streams', choice, options, connectStreams),
  redis: connectRedisStreams,
  async other(address, timeout) {
    if (!address.startsWith('nats:'))
      throw usageError(
        '--store and QUORATE_STORE must be redis://HOST or nats://HOST for streams; for SQL use --database URL',
      );
    const url = await parseEngineUrl('nats', address);
    return connectNatsStreams({
      ...natsOptions(url),
      ...definedOnly({ prefix: url.parameters['prefix'] }),
      ...timeout,
    });
  },
};
