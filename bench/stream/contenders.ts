import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import postgres from 'postgres';
import type { Streams } from 'quorate/stream';
import { connectNatsStreams } from 'quorate/stream/nats';
import { connectStreams } from 'quorate/stream/node';
import { connectRedisStreams } from 'quorate/stream/redis';
import { connectPostgresStreams } from 'quorate/stream/sql';

/** 128 bytes as JSON. */
const DATA = { body: 'x'.repeat(117) };
export const CLUSTER = 'bench';
const PAGE = 1000;

/** A new log of somebody, with one partition. Each writes JSON, and parses what it reads. */
export interface Log {
  append(): Promise<unknown>;
  /** Reads so many records from the start. */
  read(count: number): Promise<void>;
}

export type Contender = (name: string) => Promise<Log>;

function ours(streams: Streams): Contender {
  return async (name) => {
    const stream = streams.stream(name);
    await stream.status();
    return {
      append: () => stream.append({ data: DATA }),
      async read(count) {
        for await (const batch of stream.readBatches()) count -= batch.length;
        if (count !== 0) throw new Error(`${count} records are missing`);
      },
    };
  };
}

async function bareJetStream(servers: string): Promise<Contender> {
  const connection = await connect({ servers: servers.split(',') });
  const [manager, client] = [await jetstreamManager(connection), jetstream(connection)];
  return async (name) => {
    await manager.streams.add({ name, subjects: [name], num_replicas: 3 });
    return {
      append: () => client.publish(name, JSON.stringify(DATA)),
      async read(count) {
        await manager.consumers.add(name, {
          name: 'r',
          ack_policy: AckPolicy.None,
          mem_storage: true,
          num_replicas: 1,
        });
        for await (const message of await (await client.consumers.get(name, 'r')).consume({ max_messages: PAGE })) {
          message.json();
          if (--count === 0) break;
        }
        await manager.consumers.delete(name, 'r');
      },
    };
  };
}

async function bareRedis(url: string): Promise<Contender> {
  const redis = new Redis(url);
  return async (name) => ({
    append: () => redis.xadd(name, '*', 'data', JSON.stringify(DATA)),
    async read(count) {
      for (let from = '-'; count > 0;) {
        const page = await redis.xrange(name, from, '+', 'COUNT', PAGE);
        for (const [, fields] of page) JSON.parse(fields[1]!);
        [count, from] = [count - page.length, `(${page.at(-1)![0]}`];
      }
    },
  });
}

async function barePostgres(url: string): Promise<Contender> {
  const sql = postgres(url);
  return async (name) => {
    await sql`CREATE TABLE ${sql(name)} (n bigserial PRIMARY KEY, data text)`;
    return {
      append: () => sql`INSERT INTO ${sql(name)} (data) VALUES (${JSON.stringify(DATA)})`,
      async read(count) {
        for (let after = '0'; count > 0;) {
          const page = await sql<
            { n: string; data: string }[]
          >`SELECT * FROM ${sql(name)} WHERE n > ${after} ORDER BY n LIMIT ${PAGE}`;
          for (const { data } of page) JSON.parse(data);
          [count, after] = [count - page.length, page.at(-1)!.n];
        }
      },
    };
  };
}

/** Each gets the urls of its servers, or the members as JSON. */
export const CONTENDERS = {
  embedded: async (members: string) =>
    ours(await connectStreams({ cluster: CLUSTER, members: JSON.parse(members) as Record<string, string> })),
  JetStream: async (servers: string) => ours(await connectNatsStreams({ servers: servers.split(','), replicas: 3 })),
  Redis: async (url: string) => ours(await connectRedisStreams({ url })),
  PostgreSQL: async (url: string) => ours(await connectPostgresStreams({ url })),
  '@nats-io/jetstream': bareJetStream,
  ioredis: bareRedis,
  postgres: barePostgres,
};
