import { connectNatsStreams } from '../../../services/stream/nats/connect.js';
import { connectStreams } from '../../../services/stream/node/member.js';
import { connectRedisStreams } from '../../../services/stream/redis/connect.js';
import { sqlStreams } from '../../../services/stream/sql/sql-streams.js';
import type { Streams } from '../../../services/stream/streams.js';
import type { Engines } from '../engines.js';
import { wrong } from '../shell.js';
import { given, natsOptions, urlOf } from '../store/connect.js';
import { withGroupOf } from '../store/groups.js';

export const STREAM_ENGINES: Engines<Streams> = {
  kept: 'streams',
  tables: ['quorate_stream', 'streams'],
  sql: sqlStreams,
  members: async (options) => connectStreams(await withGroupOf('streams', options)),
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
