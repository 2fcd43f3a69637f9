/** Reaches the undocumented parts of a kafkajs 2.2.4 client, which open connections with its TLS settings and credentials. */
import { InvalidOptionError } from '../../../core/errors.ts';
import type { BrokerFactory, RequestQueue } from './broker-link.ts';
import type { KafkaAdmin, KafkaClient } from './client.ts';

/** The description of the symbol under which a client keeps the function that creates a `Cluster`. */
const CREATE_CLUSTER = 'private:Kafka:createCluster';

/** The group of a consumer that is never started. */
const PROBE_GROUP = 'quorate';

const PLAIN_CLIENT = 'a plain new Kafka({ brokers }) of kafkajs 2.2.4';

interface Kafka extends KafkaClient {
  consumer(config: {
    groupId: string;
    allowAutoTopicCreation: boolean;
    partitionAssigners: ((given: { groupId: string; cluster?: BrokerFactory }) => void)[];
  }): unknown;
}

/** Creates the connections of a client. */
export interface ClientInternals {
  readonly factory: BrokerFactory;
  readonly createAdmin: () => KafkaAdmin;
}

/**
 * Checks a client, and returns its internals. This sends no request.
 *
 * The engine starts no producer or consumer, so it bypasses a patch of `Kafka.prototype`, which tracing libraries make.
 * A program that overrides a method or renames groups expects an effect, so its client is refused.
 *
 * @throws InvalidOptionError
 */
export function internalsOf(client: KafkaClient): ClientInternals {
  const kafka = Object(client) as Kafka;
  const refuse = (reason: string): Error => new InvalidOptionError('kafka', client, `${PLAIN_CLIENT}${reason}`);
  const overridden = ['admin', 'producer', 'consumer'].find((method) => isOverridden(kafka, method));
  if (overridden !== undefined)
    throw refuse(
      `, but it overrides ${overridden}(), which quorate would bypass; use the headers of a record, groupIds and channelSpans instead`,
    );
  const createCluster = Object.getOwnPropertySymbols(kafka).find(({ description }) => description === CREATE_CLUSTER);
  if (createCluster === undefined) throw refuse('');

  // kafkajs passes the `Cluster` and the final group id to the partition assigners of a new consumer.
  let given: { groupId?: string; cluster?: BrokerFactory } = {};
  kafka.consumer({
    groupId: PROBE_GROUP,
    allowAutoTopicCreation: false,
    partitionAssigners: [(values) => void (given = values)],
  });
  if (given.cluster?.connectionPoolBuilder === undefined)
    throw refuse(', but its consumer() gives partitionAssigners no Cluster; remove the patch of Kafka.prototype');
  // Groups that the program knows under other ids would handle their topics again from the start.
  if (given.groupId !== PROBE_GROUP)
    throw refuse(
      `, but its consumer() renames the group ${PROBE_GROUP} to ${given.groupId}; remove that patch, and pass the ids in groupIds`,
    );

  // An admin client does not reveal its `Cluster`, so it is created from a view of the client that sees each new one.
  const create = Reflect.get(kafka, createCluster) as (options: unknown) => BrokerFactory;
  const view = Object.create(kafka, {
    [createCluster]: { value: (options: unknown) => withoutIdleTimers(create(options)) },
  }) as Kafka;
  return { factory: withoutIdleTimers(given.cluster), createAdmin: () => view.admin() };
}

/** Whether a method differs from that of the client's base class. */
function isOverridden(kafka: object, method: string): boolean {
  let original: unknown;
  for (let base = Reflect.getPrototypeOf(kafka); base !== null; base = Reflect.getPrototypeOf(base))
    if (Object.hasOwn(base, method)) original = Reflect.get(base, method);
  return Reflect.get(kafka, method) !== original;
}

function withoutIdleTimers(cluster: BrokerFactory): BrokerFactory {
  const builder = cluster.connectionPoolBuilder;
  const build = builder.build.bind(builder);
  builder.build = async (address) => {
    const connections = await build(address);
    for (const { requestQueue } of connections.pool) stopIdleTimers(requestQueue);
    return connections;
  };
  return cluster;
}

/**
 * Makes a connection set timers only while it has requests. Otherwise kafkajs looks for timeouts ten times a second, and
 * for throttled requests every millisecond, with a negative delay that Node.js warns about.
 */
function stopIdleTimers(queue: RequestQueue): void {
  const checkThrottled = queue.scheduleCheckPendingRequests.bind(queue);
  const checkTimeouts = queue.scheduleRequestTimeoutCheck.bind(queue);
  const send = queue.sendSocketRequest.bind(queue);
  queue.scheduleCheckPendingRequests = () => {
    if (queue.pending.length > 0) checkThrottled();
  };
  queue.scheduleRequestTimeoutCheck = () => {};
  queue.sendSocketRequest = (request) => {
    if (queue.inflight.size === 0) checkTimeouts();
    send(request);
  };
  queue.on('requestQueueEmpty', () => queue.destroy());
}
