/**
 * Coordination on NATS. Needs Node.js and the packages `@nats-io/transport-node` and `@nats-io/jetstream`.
 *
 * @module coordination/nats
 */
export { connectNats, type NatsOptions } from '../../services/coordination/nats/connect.ts';
