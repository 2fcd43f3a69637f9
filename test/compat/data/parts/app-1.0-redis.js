// A Redis snapshot of an app with the stored fields that 1.0.0 added.
import { startRedis } from './services-redis.js';
import { newFieldsIn } from './support/app-1.0/index.js';

/** Starts a Redis whose snapshots `assertStored` can search. */
export async function startUncompressedRedis() {
  const server = await startRedis();
  const dump = (folder) => server.redis.config('SET', 'rdbcompression', 'no').then(() => server.dump(folder));
  return { ...server, dump };
}

async function shiftIds({ redis }, ms) {
  for (const stream of ['quorate:stream:sales', 'quorate:stream:accounts']) {
    await redis.del(`${stream}:ids:0`, `${stream}:ids:1`); // as the script does after two to four minutes
    const batches = Object.entries(await redis.hgetall(stream)).filter(([field]) => /^given \d+$/.test(field));
    for (const [field, batch] of batches)
      await redis.hset(
        stream,
        field,
        batch.replace(/^\d+/, (time) => `${Number(time) + ms}`),
      );
  }
}

export const { make, check } = newFieldsIn(startUncompressedRedis, {
  without: ['inboxes', 'merges', 'sagas'],
  stored: [/given 0/, /(#[\da-z]+){2}/],
  shiftIds,
});
