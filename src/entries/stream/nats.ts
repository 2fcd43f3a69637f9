/**
 * Streams on NATS JetStream. Needs Node.js and the packages `@nats-io/transport-node` and `@nats-io/jetstream`.
 *
 * @module stream/nats
 */
export { connectNatsStreams, type NatsStreamsOptions } from '../../services/stream/nats/connect.ts';
