/**
 * Connects the CLI to the coordination store that the command line selects: an embedded cluster, etcd, Consul,
 * ZooKeeper, NATS, PostgreSQL or Redis.
 */
import { readFile } from 'node:fs/promises';
import { readText } from '../../../core/text.ts';
import { resolveClusterTls } from '../../../services/app/node/cluster.ts';
import { driverUrl, readStoreUrl, shownScheme, type StoreUrl } from '../../../services/app/node/url.ts';
import { connectConsul } from '../../../services/coordination/consul/connect.ts';
import { connectEtcd } from '../../../services/coordination/etcd/connect.ts';
import { connectNats, type NatsOptions } from '../../../services/coordination/nats/connect.ts';
import { connectStore, type ConnectStoreOptions } from '../../../services/coordination/node/member.ts';
import { connectPostgres } from '../../../services/coordination/postgres/connect.ts';
import { connectRedis } from '../../../services/coordination/redis/connect.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { connectZooKeeper } from '../../../services/coordination/zookeeper/connect.ts';
import { readMembers, openMemberPart, openServerPart } from '../app.ts';
import { parseNumberOption, usageError } from '../shell.ts';
import type { StoreChoice } from './choice.ts';

interface StoreConnector {
  /** The engine's URL parameters, in addition to `prefix` and the TLS and password parameters. */
  readonly urlParameters?: readonly string[];
  /**
   * Whether other URL parameters (`StoreUrl.others`) are passed on to the driver instead of being
   * rejected. @defaultValue `false`
   */
  readonly forwardsUnknownParameters?: boolean;
  readonly connect: (url: StoreUrl) => Promise<CoordinationStore>;
}

const postgres: StoreConnector = {
  forwardsUnknownParameters: true,
  connect: (url) =>
    connectPostgres({ url: driverUrl(url), ...definedOnly({ tls: url.tls, schema: url.parameters['prefix'] }) }),
};

const redis: StoreConnector = {
  forwardsUnknownParameters: true,
  connect: (url) =>
    connectRedis({ url: driverUrl(url), ...definedOnly({ tls: url.tls, keyPrefix: url.parameters['prefix'] }) }),
};

/** The engines, by URL scheme. */
const engines: Readonly<Record<string, StoreConnector>> = {
  etcd: {
    connect: ({ username, password, tls, parameters: { prefix }, ...url }) =>
      connectEtcd({ endpoints: toEndpoints(url, tls), ...definedOnly({ username, password, tls, prefix }) }),
  },
  consul: {
    urlParameters: ['token', 'encode-prefix'],
    connect({ username, password, tls, parameters: { prefix, token, 'encode-prefix': encodes }, ...url }) {
      if ((username ?? password) !== undefined)
        throw usageError('Consul has no users: add ?token-file=FILE to --store');
      if (![undefined, 'true', 'false'].includes(encodes))
        throw usageError('encode-prefix in --store must be true or false');
      const encodePrefix = encodes === undefined ? undefined : encodes === 'true';
      return connectConsul({ endpoints: toEndpoints(url, tls), ...definedOnly({ token, tls, prefix, encodePrefix }) });
    },
  },
  zookeeper: {
    connect({ hosts, path, username, password, tls, parameters: { prefix: root } }) {
      if (path.length > 1) throw usageError(`a ZooKeeper URL in --store takes no path; write ?prefix=${path}`);
      return connectZooKeeper({ servers: hosts.join(','), ...definedOnly({ username, password, tls, root }) });
    },
  },
  nats: {
    urlParameters: ['token', 'credentials', 'nkey', 'replicas'],
    connect: (url) => connectNats({ ...natsOptions(url), ...definedOnly({ bucket: url.parameters['prefix'] }) }),
  },
  postgres,
  postgresql: postgres,
  ...Object.fromEntries(
    ['redis', 'rediss'].flatMap((name) => ['', '+sentinel', '+cluster'].map((kind) => [name + kind, redis])),
  ),
};

/** Connects to the selected store. Close it with `await using`. @throws UsageError */
export async function connectTo(choice: StoreChoice): Promise<CoordinationStore> {
  if (choice.url === null)
    return (
      (await openServerPart('store', choice)) ??
      openMemberPart('store', choice, await resolveConnection(choice), connectStore)
    );
  const scheme = /^([a-z+]+):/.exec(choice.url)?.[1] ?? '';
  if (!Object.hasOwn(engines, scheme)) {
    const schemes = Object.keys(engines).map((name) => `${name}://`);
    throw usageError(`--store must begin with ${schemes.join(', ')}, found ${shownScheme(choice.url)}`);
  }
  return engines[scheme]!.connect(await parseEngineUrl(scheme, choice.url));
}

/** Parses a store URL, and checks that the engine supports its parameters. @throws UsageError */
export async function parseEngineUrl(scheme: string, address: string): Promise<StoreUrl> {
  const { urlParameters: extraParameters = [], forwardsUnknownParameters = false } = engines[scheme]!;
  const url = await readStoreUrl(address, ['prefix', ...extraParameters], { name: '--store', error: usageError });
  const [unknown] = url.others;
  if (forwardsUnknownParameters || unknown === undefined) return url;
  const knownParameters = [
    'prefix',
    ...extraParameters,
    'password-file',
    'tls',
    'ca-file',
    'cert-file',
    'key-file',
    'servername',
  ];
  throw usageError(
    `--store for ${scheme} takes ${knownParameters.join(', ')}, each once; found ${unknown.split('=')[0]}`,
  );
}

/** Converts a store URL to NATS connection options. @throws UsageError */
export function natsOptions(url: StoreUrl): Pick<NatsOptions, 'servers' | 'replicas'> {
  const { hosts, username, password, tls } = url;
  const { token, credentials, nkey, replicas } = url.parameters;
  // A user name without a password is treated as a token, as in NATS's own tools.
  const login = password === undefined ? { token: token ?? username } : { username, password, token };
  const count = replicas === undefined ? undefined : parseNumberOption('replicas in --store', replicas, 5, 1);
  return { servers: hosts, ...definedOnly({ ...login, credentials, nkey, tls, replicas: count }) };
}

/** Returns the options for connecting to an embedded store: its members, cluster name, group and secret. */
export async function resolveConnection(choice: Omit<StoreChoice, 'url'>): Promise<ConnectStoreOptions> {
  const { app, members, cluster, group } = choice;
  const location = app && (await readMembers(app));
  const fromUrl =
    location &&
    definedOnly({
      members: location.members,
      cluster: location.cluster,
      secret: location.secret,
      tls: resolveClusterTls(location),
    });
  return { members, ...fromUrl, ...definedOnly({ cluster, group }), ...(await loadSecret(choice)) };
}

function toEndpoints({ hosts, path }: Pick<StoreUrl, 'hosts' | 'path'>, tls: StoreUrl['tls']): string[] {
  return hosts.map((host) => `${tls === undefined ? 'http' : 'https'}://${host}${path}`);
}

/** Drops the properties whose value is `undefined`. */
export function definedOnly<Options extends object>(
  options: Options,
): { [Name in keyof Options]?: NonNullable<Options[Name]> } {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as object;
}

/** The secret that members and clients share, or several while it is rotated. */
export async function loadSecret({
  secretFile,
}: Pick<StoreChoice, 'secretFile'>): Promise<Pick<ConnectStoreOptions, 'secret'>> {
  if (secretFile === null) return {};
  return {
    secret: await (typeof secretFile === 'object' ? Promise.all(secretFile.map(readSecret)) : readSecret(secretFile)),
  };
}

/**
 * Reads a secret. The file may hold random bytes, from which all members must derive the same secret. So its encoding
 * is detected only if it has a UTF-16 byte order mark.
 */
async function readSecret(path: string): Promise<string> {
  const bytes = await readFile(path);
  const isUtf16 = ['fffe', 'feff'].includes(bytes.toString('hex', 0, 2));
  return (isUtf16 ? readText(bytes) : bytes.toString()).trim();
}
