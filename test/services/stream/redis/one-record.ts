// Appends a record, waits until a group has handled it, and exits without closing the connections.
import { connectRedisStreams } from '../../../../src/entries/stream/redis.ts';

const stream = (await connectRedisStreams({ url: process.argv[2]! })).stream<number>('s');
const handled = Promise.withResolvers<number>();
await stream.append({ data: 1 });
const consumer = stream.consume('g', ({ data }) => handled.resolve(data + 1));
process.stdout.write(`${await handled.promise}\n`);
await consumer.close();
