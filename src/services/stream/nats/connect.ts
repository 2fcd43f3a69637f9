import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkOptionKeys, checkOptions, pickOptions } from '../../../base/core/options.js';
import { warn } from '../../../base/core/report.js';
import { checkServerOptions } from '../../../io/client/settings.js';
import { ACCESS_KEYS, connectNats, openLink, type NatsOptions } from '../../coordination/nats/connect.js';
import { SERVER_KEYS } from '../../coordination/server.js';
import { LINK_KEYS } from '../../engine-client/link.js';
import { Streams, type StreamsOptions } from '../streams.js';
import { NatsStreamEngine } from './engine.js';
import { Server } from './server.js';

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
 * @throws InvalidOptionError
 * @throws QuorateError with code `unavailable`, `timeout`, `unauthorized`, `wrong-server`, `not-supported` or
 *   `missing-package`
 */
export async function connectNatsStreams(options: NatsStreamsOptions): Promise<Streams> {
  const { servers, prefix = 'quorate', replicas = 1 } = checkOptions('options', options);
  checkOptionKeys('connectNatsStreams', options, `${ACCESS_KEYS} prefix replicas ${SERVER_KEYS} ${LINK_KEYS}`);
  if (typeof prefix !== 'string' || !/^[\w-]{1,32}$/.test(prefix))
    throw new InvalidOptionError('prefix', prefix, '1 to 32 letters, digits, - and _');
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
    const onWarning = (message: string, code = 'unsafe-setting'): void => warn(options, code, message);
    engine = new NatsStreamEngine({ server, store, prefix, replicas, warn: onWarning });
    return new Streams(engine, pickOptions(options, LINK_KEYS));
  } catch (error) {
    await (engine ?? store).close();
    throw error;
  }
}
