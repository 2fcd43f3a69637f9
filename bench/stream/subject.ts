// The process that appends and reads for one contender.
import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import postgres from 'postgres';
import type { StreamRecord, Streams } from 'quorate/stream';
import { connectNatsStreams } from 'quorate/stream/nats';
import { connectStreams } from 'quorate/stream/node';
import { connectRedisStreams } from 'quorate/stream/redis';
import { connectPostgresStreams } from 'quorate/stream/sql';
import { startNatsWith } from '../../test/support/servers/nats.ts';
import { until } from '../../test/support/until.ts';
import { atEnd, closeAtEnd, durablePostgres, durableRedis, stopAtEnd, startMembers } from '../compare/servers.ts';
import { closedLoop, serve } from '../compare/subject.ts';
import { keep } from '../harness.ts';
import { freePorts } from '../ports.ts';

export type Setup = keyof typeof CONTENDERS;

/** 128 bytes as JSON. */
const DATA = { body: 'x'.repeat(117) };
const CALLERS = 64;
const PAGE = 1000;

let ids = 0;
/** Creates an id of the same length as quorate's record ids. */
const newId = (): string => `0123456789abcdef0123-${(ids++).toString(36)}`;

/** Builds a record as quorate hands it to a reader. */
function recordOf(offset: number, time: string, id: string, data: string): StreamRecord {
  const position = `abcdefgh:0.${offset + 1}`;
  return {
    id,
    key: null,
    data: JSON.parse(data),
    headers: {},
    time: Number(time),
    version: null,
    partition: 0,
    offset,
    position,
  };
}

/** Lua: appends an entry, unless its record id is known. */
const ADD_ONCE = `if redis.call('HSETNX', KEYS[2], ARGV[6], '') == 1 then return redis.call('XADD', KEYS[1], '*', unpack(ARGV)) end`;

/** A single-partition log. Every implementation writes JSON and parses the records it reads. */
interface Log {
  append(): Promise<unknown>;
  /** Reads `count` records from the start. */
  read(count: number): Promise<void>;
}

type Contender = (name: string) => Promise<Log>;

/** Does not reuse the tests' NATS cluster, which relays its routes through this process and would be slower. */
async function startNatsCluster(): Promise<string[]> {
  const ports = await freePorts(3);
  const routes = ports.map((port) => `"nats://127.0.0.1:${port}"`).join();
  const configOf = (port: number): string =>
    `server_name: "${port}"\ncluster { name: bench, listen: 127.0.0.1:${port}, routes: [${routes}] }`;
  const servers = await Promise.all(
    ports.map((port) => startNatsWith(configOf(port), { page: 'varz' }).then(stopAtEnd)),
  );
  for (const server of servers)
    await until(async () => (await server.monitor<{ status: string }>('healthz')).status === 'ok');
  return servers.map(({ port }) => `127.0.0.1:${port}`);
}

function ours(streams: Streams): Contender {
  closeAtEnd(streams);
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

async function bareJetStream(): Promise<Contender> {
  const connection = closeAtEnd(await connect({ servers: await startNatsCluster() }));
  const [manager, client] = [await jetstreamManager(connection), jetstream(connection)];
  return async (name) => {
    await manager.streams.add({ name, subjects: [name], num_replicas: 3 });
    return {
      append: () => client.publish(name, JSON.stringify(DATA), { msgID: newId() }),
      async read(count) {
        await manager.consumers.add(name, {
          name: 'r',
          ack_policy: AckPolicy.None,
          mem_storage: true,
          num_replicas: 1,
        });
        for await (const message of await (await client.consumers.get(name, 'r')).consume({ max_messages: PAGE })) {
          keep([message.json(), message.headers!.get('Nats-Msg-Id'), message.seq, message.time]);
          if (--count === 0) break;
        }
        await manager.consumers.delete(name, 'r');
      },
    };
  };
}

/** @param isEqual - whether the client also refuses duplicates and builds records, as quorate does */
async function bareRedis(isEqual: boolean): Promise<Contender> {
  const redis = new Redis(await durableRedis());
  atEnd(() => redis.quit());
  const addOnce = (await redis.script('LOAD', ADD_ONCE)) as string;
  return async (name) => ({
    append() {
      const fields = ['time', Date.now(), 'bytes', 184, 'id', newId(), 'data', JSON.stringify(DATA)];
      return isEqual ? redis.evalsha(addOnce, 2, name, `${name}:ids`, ...fields) : redis.xadd(name, '*', ...fields);
    },
    async read(count) {
      for (let from = '-'; count > 0;) {
        const page = await redis.xrange(name, from, '+', 'COUNT', PAGE);
        if (isEqual) keep(page.map(([, fields], at) => recordOf(count - at, fields[1]!, fields[5]!, fields[7]!)));
        else for (const [, fields] of page) JSON.parse(fields.at(-1)!);
        [count, from] = [count - page.length, `(${page.at(-1)![0]}`];
      }
    },
  });
}

/** @param isEqual - whether the client also builds records, as quorate does */
async function barePostgres(isEqual: boolean): Promise<Contender> {
  const sql = postgres(await durablePostgres());
  atEnd(() => sql.end());
  return async (name) => {
    await sql`CREATE TABLE ${sql(name)}
      (n bigserial PRIMARY KEY, at bigint, version bigint, id text, key text, headers text DEFAULT '{}', data text)`;
    return {
      append: () =>
        sql`INSERT INTO ${sql(name)} (at, id, data) VALUES (${Date.now()}, ${newId()}, ${JSON.stringify(DATA)})`,
      async read(count) {
        for (let after = '0'; count > 0;) {
          const page = await sql<
            { n: string; at: string; id: string; data: string }[]
          >`SELECT * FROM ${sql(name)} WHERE n > ${after} ORDER BY n LIMIT ${PAGE}`;
          if (isEqual) keep(page.map(({ n, at, id, data }) => recordOf(Number(n), at, id, data)));
          else for (const { data } of page) JSON.parse(data);
          [count, after] = [count - page.length, page.at(-1)!.n];
        }
      },
    };
  };
}

const CONTENDERS = {
  embedded: async () => ours(await connectStreams(await startMembers('streams', 3))),
  JetStream: async () => ours(await connectNatsStreams({ servers: await startNatsCluster(), replicas: 3 })),
  Redis: async () => ours(await connectRedisStreams({ url: await durableRedis() })),
  PostgreSQL: async () => ours(await connectPostgresStreams({ url: await durablePostgres() })),
  '@nats-io/jetstream': bareJetStream,
  ioredis: () => bareRedis(false),
  'ioredis, equal work': () => bareRedis(true),
  postgres: () => barePostgres(false),
  'postgres, equal work': () => barePostgres(true),
};

serve(async (setup: Setup) => {
  const create = await CONTENDERS[setup]();
  const appended = await create('appended');
  const filled = new Map<number, Log>();
  const fill = async (count: number): Promise<void> => {
    if (filled.has(count)) return;
    const log = await create(`filled_${count}`);
    await closedLoop(4 * CALLERS, () => log.append()).run(count);
    filled.set(count, log);
  };
  return {
    append: closedLoop(CALLERS, () => appended.append()),
    'catch up': { before: fill, run: (count) => filled.get(count)!.read(count) },
  };
});
