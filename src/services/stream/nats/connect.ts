import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { Reporter } from '../../../core/report.ts';
import { checkServerOptions } from '../../../engines/client/settings.ts';
import { ACCESS_KEYS, connectNats, openLink, type NatsOptions } from '../../coordination/nats/connect.ts';
import { SERVER_KEYS } from '../../coordination/server.ts';
import { LINK_KEYS } from '../../engine-client/link.ts';
import { Streams, type StreamsOptions } from '../streams.ts';
import { NatsStreamEngine } from './engine.ts';
import { Server } from './server.ts';

/** Options of {@link connectNatsStreams}. */
export interface NatsStreamsOptions
  extends
    StreamsOptions,
    Pick<
      NatsOptions,
      'servers' | 'username' | 'password' | 'token' | 'credentials' | 'nkey' | 'tls' | 'callTimeoutMs'
    > {
  /**
   * The prefix of the names of subjects, streams and buckets in NATS: up to 32 letters, digits, `-` and `_`. Streams
   * with different prefixes share no data.
   *
   * @defaultValue `'quorate'`
   */
  readonly prefix?: string;
  /**
   * How many copies NATS keeps of each new stream and of the consumer groups. With 3, the data survives the loss of one
   * server. Streams and groups that already exist keep their number of copies.
   *
   * @defaultValue 1
   */
  readonly replicas?: number;
}

/**
 * Opens streams on NATS JetStream (NATS 2.9 or newer).
 *
 * NATS acknowledges an append before it is on disk. In a cluster, pass `replicas: 3`.
 *
 * If you delete the newest message of a key by hand, an aggregate with a snapshot of the key reports that. A process
 * that opens the stream warns with `state-damaged`, if the message was in the last page of its partition (up to 1,000
 * messages) and no erasure followed.
 *
 * A header's value is written as a JSON string if it is empty, begins with `"`, has leading or trailing whitespace, or
 * has a line break or `Nats-` in it. A name that has `Nats-` in it, or begins with `Quorate-`, has `~` for each `-`.
 *
 * Only quorate may publish to a versioned stream. There the subject ends with the key, in which each byte other than
 * letters, digits, `_` and `-` is `=` and two hex digits. Records of one key that are appended together are one
 * message.
 *
 * - `Quorate-Version`: the version of the last record in the message.
 * - `Quorate-Previous`: the sequence of the previous message of the key, or 0.
 * - `Quorate-Records`: the number of records, if above 1. Each has these fields, joined by NUL: number of headers, id,
 *   data, name, value….
 * - `Quorate-Id`: with replicas: the id. `Nats-Msg-Id` then names the previous message, so that only one message can
 *   follow it.
 * - `Quorate-Erased`: the tombstone of an erased key.
 *
 * Costs:
 *
 * - A process has 2 connections. While it follows a stream, it asks for the state of each partition once per `pollMs`.
 * - A consumer that keeps up makes about five API requests for a record that arrives alone. A read of more than 32
 *   messages creates and deletes a JetStream consumer, which in a cluster involves all servers.
 * - An append to a versioned stream takes two round trips.
 * - `erase` takes two requests for each message of the key.
 *
 * If the account requires `max_bytes`, each partition gets twice its share of `maxBytes`, plus 4 MiB, so records below
 * about 200 bytes are dropped before `maxBytes` is reached. A stream without `maxBytes`, such as one of dead letters,
 * gets 32 MiB plus 4 MiB for each partition, and then refuses appends. Versioned streams are refused with
 * `not-supported`.
 *
 * Sizes are estimated: a stream keeps `maxBytes`, and up to 70 bytes more for each record. NATS adds about 150 bytes to
 * each message.
 *
 * In a stream that is not versioned, appends from the same event loop turn share one round trip. With replicas, its
 * records of one key wait for each other, so a single hot key is limited to one record per round trip.
 *
 * In a versioned stream, each message spans 1,000 offsets, and `lag` and the size count messages: records of one key
 * that were appended together count as one.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server`, `not-supported` or
 *   `missing-package`
 */
export async function connectNatsStreams(options: NatsStreamsOptions): Promise<Streams> {
  const { servers, prefix = 'quorate', replicas = 1 } = options;
  checkOptionKeys('connectNatsStreams', options, `${ACCESS_KEYS} prefix replicas ${SERVER_KEYS} ${LINK_KEYS}`);
  if (!/^[\w-]{1,32}$/.test(prefix)) throw new InvalidOptionError('prefix', prefix, '1 to 32 letters, digits, - and _');
  const access = { ...pickOptions(options, `${ACCESS_KEYS} ${SERVER_KEYS}`), servers };
  const settings = checkServerOptions(access);
  // The store has its own connection, so that record traffic cannot delay the lease renewals of groups.
  const store = await connectNats({ ...access, bucket: `${prefix}_streams`, replicas });
  let engine: NatsStreamEngine | undefined;
  try {
    const linkOptions = {
      purpose: 'streams',
      hints: `${prefix}.stream.appended`,
      onReconnect: () => engine?.wakeAll(),
    };
    const server = new Server(await openLink(access, settings, linkOptions), settings);
    engine = new NatsStreamEngine({ server, store, prefix, replicas, warner: new Reporter(options) });
    return new Streams(engine, pickOptions(options, LINK_KEYS));
  } catch (error) {
    await (engine ?? store).close();
    throw error;
  }
}
