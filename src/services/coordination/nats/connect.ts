import type * as Transport from '@nats-io/transport-node';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkServerOptions, type ServerSettings } from '../../../engines/client/settings.ts';
import { openAndStartStore, SERVER_KEYS, type ServerStoreOptions } from '../server.ts';
import type { CoordinationStore } from '../store.ts';
import { hasWriteRace } from './bucket.ts';
import { NatsLink, type NatsLinkOptions } from './connection.ts';
import { dial } from './dial.ts';
import { CAPS, NatsEngine } from './engine.ts';
import { loadNats } from './load.ts';
import { createLogin } from './login.ts';

/** Options of {@link connectNats}. */
export interface NatsOptions extends ServerStoreOptions {
  /** The URLs of the servers, such as `['nats://host:4222']`; `tls://` requires TLS. They must have JetStream enabled. */
  readonly servers: string | readonly string[];
  /** The name of the user. @defaultValue none */
  readonly username?: string;
  /** The password of the user. @defaultValue none */
  readonly password?: string;
  /** A token, in place of username and password. @defaultValue none */
  readonly token?: string;
  /** The contents of a `.creds` file, used instead of `username` and `password`. @defaultValue none */
  readonly credentials?: string | Uint8Array;
  /** The seed of an NKey, used instead of `username` and `password`. A seed begins with `SU`. @defaultValue none */
  readonly nkey?: string | Uint8Array;
  /**
   * The name of the bucket: letters, digits, `-` and `_`. The bucket is created if it is missing.
   *
   * @defaultValue `'quorate'`
   */
  readonly bucket?: string;
  /**
   * The number of replicas of a new bucket. With 3, the bucket survives the loss of one server. An existing bucket is
   * not changed.
   *
   * @defaultValue 1
   */
  readonly replicas?: number;
  /**
   * The polling interval while something is watched, in milliseconds. Clients notify each other of changes at once, but
   * expired sessions are found only by polling.
   *
   * @defaultValue 1000
   */
  readonly pollMs?: number;
}

/** The names of the options for server addresses and credentials. */
export const ACCESS_KEYS = 'servers username password token credentials nkey';

/**
 * Opens a store in a bucket of NATS 2.9 or newer.
 *
 * A session's TTL is rounded up to 1, 2, 5, 10, 15, 20 or 30 seconds; 1, 2, 5, 10 or 30 minutes; or 1, 6 or 24 hours.
 * Writes cannot be guarded by a lock, so send the lock's token with your writes to other systems.
 *
 * After a crash of NATS 2.10 or newer, a deleted entry whose tombstone was removed rarely returns, because its value
 * must be in an older 4 MB file than its tombstone, and the server must have compacted only the newer file. With a
 * history, the entry has no such protection. An entry of a session that returns ends with that session, and a task runs
 * again. A closed session can itself return for the rest of its TTL, without the entries that it deleted.
 *
 * The owners of locks notice a deleted bucket within two renewals. They do not notice that the entries were purged.
 * Without the permissions for consumers, they also miss a new bucket that has already passed their last revision.
 *
 * - A listing takes one request for each entry, and for each tombstone. If a prefix has many tombstones and at most
 *   1,000 entries, a process reads them only every 10 s. The server also sends the names of all keys up to the last `/`
 *   of the prefix, so end prefixes with `/`.
 * - A process has one connection, and a renewal takes up to three requests.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server` or `missing-package`;
 *   `not-supported` for a bucket whose settings would lose keys
 */
export async function connectNats(options: NatsOptions): Promise<CoordinationStore> {
  const { servers, bucket = 'quorate', replicas = 1, pollMs = 1000 } = options;
  checkOptionKeys('connectNats', options, `${ACCESS_KEYS} bucket replicas pollMs lazyConnect ${SERVER_KEYS}`);
  const settings = checkServerOptions(options);
  checkServers(servers);
  if (!/^[\w-]+$/.test(bucket)) throw new InvalidOptionError('bucket', bucket, 'letters, digits, - and _');
  checkNumber('replicas', replicas, { min: 1, max: 5 });
  checkNumber('pollMs', pollMs, { min: 1 });
  const linkOptions = { purpose: 'coordination', hints: `quorate.${bucket}` };
  const outline = { name: 'NATS', caps: CAPS, clock: settings.clock, methods: NatsEngine.prototype };
  return openAndStartStore(outline, options, async () => {
    const { link, headers, connection } = await openLink(options, settings, linkOptions);
    const { max_payload: maxPayloadBytes = Infinity } = connection.info ?? {};
    const engine = new NatsEngine({
      ...settings,
      link,
      headers,
      bucket,
      replicas,
      pollMs,
      maxPayloadBytes,
      hasWriteRace: hasWriteRace(connection.info),
    });
    return [engine, () => engine.open()];
  });
}

function checkServers(servers: NatsOptions['servers']): readonly string[] {
  const serverUrls = typeof servers === 'string' ? [servers] : [...servers];
  if (serverUrls.some((server) => server.includes('@'))) {
    throw new InvalidOptionError(
      'servers',
      'a url with a password',
      'a url without a password; use the options username and password',
    );
  }
  return serverUrls;
}

/** An open connection, with the client's factories for headers and inboxes. */
export interface OpenLink extends Pick<typeof Transport, 'headers' | 'createInbox'> {
  readonly link: NatsLink;
  readonly connection: Transport.NatsConnection;
}

/**
 * Loads the NATS packages and connects. `purpose` names the feature in the error message if a package is not installed.
 * `hints` is the subject on which clients notify each other of their writes.
 */
export async function openLink(
  options: NatsOptions,
  settings: ServerSettings,
  { purpose, ...linkOptions }: { readonly purpose: string } & Pick<NatsLinkOptions, 'hints' | 'onReconnect'>,
): Promise<OpenLink> {
  const { callTimeoutMs, clock, report } = settings;
  const servers = checkServers(options.servers);
  const { transport, jetstream } = await loadNats(purpose);
  const connection = await dial(transport, servers, createLogin(transport, options), settings);
  const client = jetstream(connection, { timeout: 2 * callTimeoutMs }); // so that the engine's timeout fires first
  const manager = await client.jetstreamManager(false);
  const link = new NatsLink({ connection, client, manager }, { ...linkOptions, clock, report });
  return { link, connection, headers: transport.headers, createInbox: transport.createInbox };
}
