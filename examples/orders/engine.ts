import type { Streams } from 'quorate/stream';
import { connectNatsStreams } from 'quorate/stream/nats';
import { openStreams } from 'quorate/stream/node';
import { connectRedisStreams } from 'quorate/stream/redis';
import { connectPostgresStreams } from 'quorate/stream/sql';

// CHANGE THIS LINE to run on a server: 'postgres://postgres@127.0.0.1:5432/postgres', 'nats://127.0.0.1:4222' or 'redis://127.0.0.1:6379'.
export const ENGINE = 'embedded';

/** What a process needs to be a member of the embedded engine. */
interface Member {
  readonly id: string;
  readonly members: Readonly<Record<string, string>>;
  readonly directory: string;
}

/** Opens the streams. Nothing else in the example knows the engine. */
export function openEngine(url: string, member: Member): Promise<Streams> {
  const options = { log: () => {} }; // failures are deliberate, and the example checks the outcome
  if (url.startsWith('postgres')) return connectPostgresStreams({ url, ...options });
  if (url.startsWith('nats')) return connectNatsStreams({ servers: url, ...options });
  if (url.startsWith('redis')) return connectRedisStreams({ url, ...options });
  return openStreams({ ...member, ...options });
}
