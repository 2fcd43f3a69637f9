/**
 * Coordination on Redis. Needs Node.js and the package `ioredis`.
 *
 * @module coordination/redis
 */
export { connectRedis, type RedisOptions } from '../../services/coordination/redis/connect.ts';
