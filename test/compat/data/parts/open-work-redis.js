// A Redis snapshot of an app with unfinished work.
import { startRedis } from './services-redis.js';
import { openWorkIn } from './support/open-work/index.js';

const QUEUE_RETENTION = /keep[^]{1,4}1000000000000 \S+ dead/;
const DEAD_LETTER_ID = /:0\.\d+::\w+/;

async function start() {
  const server = await startRedis();
  const dump = (folder) => server.redis.config('SET', 'rdbcompression', 'no').then(() => server.dump(folder));
  return { ...server, dump };
}

export const { make, check } = openWorkIn(start, {
  without: ['sagas', 'sql'],
  stored: [QUEUE_RETENTION, DEAD_LETTER_ID],
});
