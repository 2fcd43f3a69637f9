import { InvalidOptionError } from '../../../base/core/errors.js';
import { loadOptional } from '../../../base/core/optional-package.js';
import { checkList, checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { backOffMs } from '../../../base/waiting/index.js';
import { checkServerOptions, SERVER_KEYS, startStore, type ServerStoreOptions } from '../server.js';
import type { CoordinationStore } from '../store.js';
import { NatsLink, storeError } from './connection.js';
import { NatsEngine } from './engine.js';

/** Options of {@link connectNats}. */
export interface NatsOptions extends ServerStoreOptions {
  /** Where the servers are, such as `['nats://host:4222']`. They run with JetStream. */
  readonly servers: string | readonly string[];
  /** The name of the user. @defaultValue none */
  readonly username?: string;
  /** The password of the user. @defaultValue none */
  readonly password?: string;
  /** @deprecated use `username` */
  readonly user?: string;
  /** @deprecated use `password` */
  readonly pass?: string;
  /** In place of user and password. @defaultValue none */
  readonly token?: string;
  /** The bucket, which is created when it is missing: letters, digits, `-` and `_`. @defaultValue `'quorate'` */
  readonly bucket?: string;
  /** How many servers keep a bucket that is created: 3 survive the loss of one. @defaultValue 1 */
  readonly replicas?: number;
  /**
   * The pause between two looks for changes while something is watched, in milliseconds: clients tell each other at once, but not of sessions that
   * ended by themselves.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
}

/** What headers take of a message. */
const HEADER_BYTES = 4096;

/** The largest value, whatever the server takes. */
const MAX_VALUE_BYTES = 512 * 1024;

/** The pauses of the client before it connects again: short, since sessions are lost meanwhile. */
const RECONNECTS = { backoffMs: 350, maxBackoffMs: 350 };

/**
 * Opens a store in a bucket of NATS 2.9 or newer.
 *
 * Sessions live for 1, 2, 5, 10, 15, 20 or 30 seconds, and so on up to a day: the next longer one. A write cannot depend on a lock, so send the
 * token of the lock along with what you write elsewhere.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`
 */
export async function connectNats(options: NatsOptions): Promise<CoordinationStore> {
  const { servers, token, bucket = 'quorate', replicas = 1 } = checkOptions('options', options);
  checkOptionKeys(
    'connectNats',
    options,
    `servers username password user pass token bucket replicas pollMs ${SERVER_KEYS}`,
  );
  const settings = checkServerOptions(options);
  const { username: user = options.user, password: pass = options.pass, pollMs = 1000 } = options;
  const list = typeof servers === 'string' ? [servers] : checkList('servers', servers, 'addresses');
  if (list.some((server) => server.includes('@'))) {
    throw new InvalidOptionError(
      'servers',
      'a url with a password',
      'without one; use the options username and password',
    );
  }
  if (!/^[\w-]+$/.test(bucket)) throw new InvalidOptionError('bucket', bucket, 'letters, digits, - and _');
  checkNumber('replicas', replicas, { min: 1, max: 5 });
  checkNumber('pollMs', pollMs, { min: 1 });
  const { callTimeoutMs, random, report } = settings;
  const need = 'coordination on NATS, with @nats-io/transport-node and @nats-io/jetstream,';
  const transport = await loadOptional('@nats-io/transport-node', need, () => import('@nats-io/transport-node'));
  const { jetstream } = await loadOptional('@nats-io/jetstream', need, () => import('@nats-io/jetstream'));
  const { connect, headers } = transport;
  const connection = await connect({
    servers: [...list],
    ...(user !== undefined && { user }),
    ...(pass !== undefined && { pass }),
    ...(token !== undefined && { token }),
    timeout: callTimeoutMs,
    maxReconnectAttempts: -1,
    ignoreAuthErrorAbort: true, // a server that just started may not know its users yet
    reconnectTimeWait: RECONNECTS.backoffMs / 2,
    reconnectDelayHandler: () => backOffMs(RECONNECTS, 1, random),
  }).catch((error: unknown) => {
    throw storeError(error, 'failed');
  });
  const client = jetstream(connection, { timeout: 2 * callTimeoutMs }); // the engine gives up first
  const manager = await client.jetstreamManager(false);
  const engine = new NatsEngine({
    ...settings,
    link: new NatsLink(connection, { client, manager }, report),
    headers,
    bucket,
    replicas,
    pollMs,
    maxValueBytes: Math.min(MAX_VALUE_BYTES, (connection.info?.max_payload ?? Infinity) - HEADER_BYTES),
  });
  return startStore(engine, options, () => engine.create());
}
