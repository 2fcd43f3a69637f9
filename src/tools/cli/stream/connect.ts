import { borrowConnections } from '../../../engines/sql/table-access.ts';
import { connectNatsStreams } from '../../../services/stream/nats/connect.ts';
import { connectStreams } from '../../../services/stream/node/member.ts';
import { connectRedisStreams } from '../../../services/stream/redis/connect.ts';
import { SqlStreams } from '../../../services/stream/sql/sql-streams.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import { openMemberPart, openServerPart } from '../app.ts';
import type { EngineOpeners } from '../engines.ts';
import { usageError } from '../shell.ts';
import { definedOnly, natsOptions, parseEngineUrl } from '../store/connect.ts';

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
