/**
 * Connects an `Outbox` and an `Inbox` from `quorate/transaction` through RabbitMQ, using your `amqplib`. Needs Node.js.
 *
 * @module transaction/rabbitmq
 */
export type {
  AmqpChannel,
  AmqpConnection,
  AmqpMessage,
  ConnectAmqp,
} from '../../services/transaction/rabbitmq/amqp.ts';
export { consumeRabbitMq } from '../../services/transaction/rabbitmq/consumer.ts';
export type {
  FailedDelivery,
  RabbitMqConsumer,
  RabbitMqConsumerOptions,
  RabbitMqConsumerStatus,
  RunningRabbitMqConsumer,
  RabbitMqHandler,
  RabbitMqMessage,
} from '../../services/transaction/rabbitmq/consumer.ts';
export {
  toRabbitMq,
  type RabbitMqTarget,
  type ToRabbitMqOptions,
} from '../../services/transaction/rabbitmq/publisher.ts';
