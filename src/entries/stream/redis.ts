/**
 * Streams and consumer groups on Redis Streams. Needs Node.js and the package `ioredis`.
 *
 * @module stream/redis
 */
export { connectRedisStreams, type RedisStreamsOptions } from '../../services/stream/redis/connect.ts';
