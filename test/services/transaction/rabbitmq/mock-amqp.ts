import { EventEmitter } from 'node:events';
import type { AmqpChannel, AmqpConnection, AmqpMessage } from '../../../../src/entries/transaction/rabbitmq.ts';

/** A mock AMQP connection that doubles as its own channel. The test acts as the broker. */
export class MockAmqp extends EventEmitter implements AmqpConnection, AmqpChannel {
  /** The client's calls, such as `ack m1`. */
  readonly calls: string[] = [];
  /** The confirm callback of each published message. */
  readonly confirms: ((error: unknown) => void)[] = [];
  isClosed = false;
  #onMessage: (message: AmqpMessage | null) => void = () => {};

  createConfirmChannel = async () => this;
  close = async () => void (this.isClosed = true);
  prefetch = async (count: number) => this.calls.push(`prefetch ${count}`);
  cancel = async () => this.calls.push('cancel');
  ack = ({ properties }: AmqpMessage) => void this.calls.push(`ack ${String(properties.messageId)}`);
  reject = ({ properties }: AmqpMessage, requeue: boolean) =>
    void this.calls.push(`${requeue ? 'requeue' : 'reject'} ${String(properties.messageId)}`);

  publish(
    _exchange: string,
    routingKey: string,
    _content: unknown,
    _options: object,
    onConfirm: (error: unknown) => void,
  ) {
    this.calls.push(`publish ${routingKey}`);
    this.confirms.push(onConfirm);
  }

  async consume(_queue: string, onMessage: (message: AmqpMessage | null) => void) {
    this.#onMessage = onMessage;
    return { consumerTag: 'tag' };
  }

  /** Delivers messages whose keys are the first letters of their ids. */
  deliver(...ids: readonly string[]): void {
    for (const messageId of ids)
      this.#onMessage({
        content: Buffer.from('1'),
        properties: { messageId, headers: { 'quorate-key': messageId[0] } },
      });
  }
}
