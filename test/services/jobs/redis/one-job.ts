// Adds a job, waits for its result, and exits without closing the connections.
import { connectRedisJobs } from '../../../../src/entries/jobs/redis.ts';

const jobs = await connectRedisJobs({ url: process.argv[2]! });
const queue = jobs.queue<number, number>('q');
const worker = queue.work(({ input }) => input + 1);
const { id } = await queue.add(1);
process.stdout.write(`${await queue.result(id)}\n`);
await worker.close();
