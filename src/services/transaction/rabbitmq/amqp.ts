/** A message as `amqplib` delivers or returns it. */
export interface AmqpMessage {
  readonly content: Uint8Array;
  readonly properties: {
    readonly messageId?: unknown;
    readonly headers?: Readonly<Record<string, unknown>> | undefined;
  };
}

/** The part of an `amqplib` confirm channel that quorate uses. */
export interface AmqpChannel {
  /** Listens to `error`, `close` and `return`. */
  on(event: string, listener: (value: unknown) => void): unknown;
  /** Sends a message, and calls back with the broker's answer. */
  publish(
    exchange: string,
    routingKey: string,
    content: Uint8Array,
    options: object,
    onConfirm: (error: unknown) => void,
  ): unknown;
  /** Limits the messages that are delivered and not yet acknowledged. */
  prefetch(count: number): Promise<unknown>;
  /** Subscribes to a queue. The callback gets `null` if the broker cancels the subscription. */
  consume(queue: string, onMessage: (message: AmqpMessage | null) => void): Promise<{ readonly consumerTag: string }>;
  /** Ends a subscription. */
  cancel(consumerTag: string): Promise<unknown>;
  /** Acknowledges that a message was handled. */
  ack(message: AmqpMessage): void;
  /** Refuses a message. */
  reject(message: AmqpMessage, requeue: boolean): void;
  /** Closes the channel, after everything that was sent on it. */
  close(): Promise<unknown>;
}

/** The part of an `amqplib` connection that quorate uses. */
export interface AmqpConnection {
  /** Listens to `error`, `close`, `blocked` and `unblocked`. */
  on(event: string, listener: (value: unknown) => void): unknown;
  /** Opens a channel on which the broker confirms each message. */
  createConfirmChannel(): Promise<AmqpChannel>;
  /** Closes the connection. */
  close(): Promise<unknown>;
}

/** Opens a new connection with each call, such as `() => amqp.connect(url)`. Do not share that connection: it is closed for you. */
export type ConnectAmqp = () => Promise<AmqpConnection>;
