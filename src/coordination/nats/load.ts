import { loadOptional } from '../../core/index.js';
import type * as jetstream from '@nats-io/jetstream';
import type * as transport from '@nats-io/transport-node';

export type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
export type { MsgHdrs, NatsConnection } from '@nats-io/transport-node';

/** The packages of NATS, as far as they are used. */
export interface NatsPackages {
  readonly connect: typeof transport.connect;
  readonly headers: typeof transport.headers;
  readonly jetstream: typeof jetstream.jetstream;
}

/**
 * Loads the packages of NATS, optional peers.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadNats(): Promise<NatsPackages> {
  const user = 'coordination on NATS, with @nats-io/transport-node and @nats-io/jetstream,';
  const { connect, headers } = await loadOptional(
    '@nats-io/transport-node',
    user,
    () => import('@nats-io/transport-node'),
  );
  const { jetstream } = await loadOptional('@nats-io/jetstream', user, () => import('@nats-io/jetstream'));
  return { connect, headers, jetstream };
}
