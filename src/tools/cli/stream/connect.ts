import { borrowed } from '../../../io/sql/access.js';
import { connectNatsStreams } from '../../../services/stream/nats/connect.js';
import { connectStreams } from '../../../services/stream/node/member.js';
import { connectRedisStreams } from '../../../services/stream/redis/connect.js';
import { SqlStreams } from '../../../services/stream/sql/sql-streams.js';
import type { Streams } from '../../../services/stream/streams.js';
import { partOnMembers, partOnServer } from '../app.js';
import type { Engines } from '../engines.js';
import { wrong } from '../shell.js';
import { given, natsOptions, urlOf } from '../store/connect.js';

export const STREAM_ENGINES: Engines<Streams> = {
  kept: 'streams',
  tables: ['quorate_stream', 'streams'],
  sql: (options, schema) => new SqlStreams({ ...borrowed(options.database), schema }, options),
  app: (choice) => partOnServer('streams', choice),
  members: (options, choice) => partOnMembers('streams', choice, options, connectStreams),
  redis: connectRedisStreams,
  async other(address, limit) {
    if (!address.startsWith('nats:'))
      throw wrong(
        '--store and QUORATE_STORE must be redis://HOST or nats://HOST for streams; for SQL use --database URL',
      );
    const url = await urlOf('nats', address);
    return connectNatsStreams({ ...natsOptions(url), ...given({ prefix: url.parameters['prefix'] }), ...limit });
  },
};
