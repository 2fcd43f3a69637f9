import { readFile } from 'node:fs/promises';
import { readText } from '../../../base/core/text.js';
import { connectConsul } from '../../../services/coordination/consul/connect.js';
import { connectEtcd } from '../../../services/coordination/etcd/connect.js';
import { connectNats } from '../../../services/coordination/nats/connect.js';
import { connectStore } from '../../../services/coordination/node/member.js';
import { connectPostgres } from '../../../services/coordination/postgres/connect.js';
import { connectRedis } from '../../../services/coordination/redis/connect.js';
import type { CoordinationStore } from '../../../services/coordination/store.js';
import { connectZooKeeper } from '../../../services/coordination/zookeeper/connect.js';
import { wrong } from '../shell.js';
import type { StoreChoice } from './arguments.js';

type Connect = (url: string) => Promise<CoordinationStore>;

const postgres: Connect = (url) => connectPostgres({ url });
const redis: Connect = (url) => connectRedis({ url });

/** How to connect to an engine, by the first part of its address. */
const engines: Readonly<Record<string, Connect>> = {
  'etcd:': (url) => connectEtcd({ endpoints: url.replace(/^etcd/, 'http') }),
  'consul:': (url) => connectConsul({ endpoints: url.replace(/^consul/, 'http') }),
  'zookeeper:': (url) => connectZooKeeper({ servers: new URL(url).host }),
  'nats:': (url) => connectNats({ servers: url }),
  'postgres:': postgres,
  'postgresql:': postgres,
  'redis:': redis,
  'rediss:': redis,
};

/** Connects to the store that a call names. @throws UsageError */
export async function connectTo(choice: StoreChoice): Promise<CoordinationStore> {
  if (choice.url === null) return connectStore({ members: choice.members, ...(await secretOf(choice)) });
  const scheme = /^[a-z]+:/.exec(choice.url)?.[0] ?? '';
  const connect = engines[scheme];
  if (connect !== undefined) return connect(choice.url);
  const known = Object.keys(engines).map((name) => `${name}//`);
  throw wrong(`--store must begin with ${known.join(', ')}, found ${choice.url.split('@').at(-1)}`);
}

/**
 * The secret that members and clients share. Its file may hold random bytes, and all members must get the same secret of
 * them: so only a file with the byte-order mark of UTF-16 is read as a text that a person saved.
 */
export async function secretOf({ secretFile }: Pick<StoreChoice, 'secretFile'>): Promise<{ readonly secret?: string }> {
  if (secretFile === null) return {};
  const bytes = await readFile(secretFile);
  const isUtf16 = ['fffe', 'feff'].includes(bytes.toString('hex', 0, 2));
  return { secret: (isUtf16 ? readText(bytes) : bytes.toString()).trim() };
}
