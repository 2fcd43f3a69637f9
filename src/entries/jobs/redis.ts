/**
 * Job queues on Redis. Needs Node.js and the package `ioredis`.
 *
 * @module jobs/redis
 */
export { connectRedisJobs, type RedisJobsOptions } from '../../services/jobs/redis/connect.ts';
