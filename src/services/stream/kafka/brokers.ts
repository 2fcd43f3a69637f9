/**
 * Connections to all brokers of a cluster, in place of the pool of kafkajs. That pool believes whichever broker it
 * happens to ask, waits for a frozen one, and keeps a socket that has stopped answering.
 */
import type { Clock } from '../../../core/clock.ts';
import { after, waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import { BrokerLink, type Address, type BrokerFactory } from './broker-link.ts';
import { findKafkaError, NO_TOPIC } from './errors.ts';
import type { Broker, Metadata, ProducingBroker } from './messages.ts';

/** How long one broker has to answer a metadata request before the others are asked too. */
const HEDGE_MS = 250;

/** How long the slower brokers have to contradict one that does not know a topic. */
const OBJECTION_MS = 2000;

/** While a request is pending, the list of brokers is refreshed at this interval. */
const WATCH_MS = 1000;

/** Ends a request even if the client does not enforce its `requestTimeout`. */
const MAX_REQUEST_MS = 320_000;

/** A broker answers one request of a connection at a time, so each kind of request has its own connection. */
type Lane = 'metadata' | 'offsets' | 'fetch' | 'produce' | 'resend';

type AnyBroker = Broker & ProducingBroker & { metadata(topics: string[]): Promise<Metadata> };

/** Stands for the next of the client's `brokers`. */
const SEED = 'seed';

export class Brokers {
  readonly #factory: BrokerFactory;
  readonly #clock: Clock;
  readonly #lifetime = new Lifetime('the engine');
  /** The live brokers by id, as of the last metadata. */
  #addresses = new Map<string, Address>();
  readonly #links = new Map<string, Map<Lane, BrokerLink>>();
  #turn = 0;
  #watchedAt = -Infinity;

  constructor(factory: BrokerFactory, clock: Clock) {
    this.#factory = factory;
    this.#clock = clock;
  }

  close(): void {
    void this.#lifetime.close(() => {
      for (const nodeId of this.#links.keys()) this.#drop(nodeId);
    });
  }

  getNodeIds(): string[] {
    return [...this.#addresses.keys()];
  }

  /**
   * Describes one topic. Brokers learn of a new topic at different times, so it counts as missing only if none knows it.
   *
   * @param except - a broker whose answer is not wanted, unless it is the only one
   * @throws the error of kafkajs
   */
  async metadata(topic: string, except?: string): Promise<Metadata> {
    const others = this.getNodeIds().filter((nodeId) => nodeId !== except);
    const firstId = others[this.#turn++ % others.length] ?? SEED;
    const first = this.#askAbout(topic, firstId);
    const quick = first.catch(() => undefined);
    const answer = await (firstId === SEED ? quick : waitAtMost({ clock: this.#clock, timeoutMs: HEDGE_MS }, quick));
    if (answer !== undefined) return answer;
    const rest = firstId === SEED ? await this.#discover() : others.filter((nodeId) => nodeId !== firstId);
    const failures = await this.#firstAnswerOf([first, ...rest.map((nodeId) => this.#askAbout(topic, nodeId))]);
    if (!Array.isArray(failures)) return failures;
    const refusals = failures.filter(isRefusal);
    // If no known broker answers, the cluster may have moved.
    if (refusals.length === 0 && except === undefined) this.#addresses = new Map();
    throw refusals.find((error) => findKafkaError(error, NO_TOPIC) === undefined) ?? refusals[0] ?? failures[0];
  }

  /** Whether all live brokers have applied the creation or the deletion of a topic. */
  async allAgree(topic: string, exists: boolean): Promise<boolean> {
    const agrees = async (nodeId: string): Promise<boolean> => {
      const knows = this.#askAbout(topic, nodeId).then(
        () => true,
        (error: unknown) => (isRefusal(error) ? findKafkaError(error, NO_TOPIC) === undefined : undefined),
      );
      const answer = await waitAtMost({ clock: this.#clock, timeoutMs: OBJECTION_MS }, knows);
      // A silent broker may still serve a deleted topic, until the cluster drops it. It cannot harm a new topic.
      if (answer === undefined && !exists) await this.#discover();
      return (answer ?? true) === exists;
    };
    const nodeIds = this.#addresses.size > 0 ? this.getNodeIds() : await this.#discover();
    return (await Promise.all(nodeIds.map(agrees))).every(Boolean);
  }

  /** Sends a request about a topic. It fails as soon as the cluster drops the broker, as it does with a frozen one. */
  async call<Result>(
    nodeId: string,
    lane: Lane,
    topic: string,
    request: (broker: AnyBroker) => Promise<Result>,
  ): Promise<Result> {
    const watch = (): void => {
      cancel = after(this.#clock, WATCH_MS, watch);
      if (this.#clock.now() - this.#watchedAt < WATCH_MS) return;
      this.#watchedAt = this.#clock.now();
      this.metadata(topic, nodeId).catch(() => null);
    };
    let cancel = after(this.#clock, WATCH_MS, watch);
    return this.#send(nodeId, lane, request).finally(() => cancel());
  }

  /** The first metadata, or else the errors of the brokers that answered in time. */
  async #firstAnswerOf(requests: readonly Promise<Metadata>[]): Promise<Metadata | unknown[]> {
    const failures: unknown[] = [];
    const answered = Promise.withResolvers<unknown>();
    for (const request of requests)
      request.catch((error: unknown) => {
        failures.push(error);
        if (isRefusal(error)) answered.resolve(error);
      });
    const any = Promise.any(requests).catch(() => failures);
    void any.then(answered.resolve);
    await answered.promise;
    return (await waitAtMost({ clock: this.#clock, timeoutMs: OBJECTION_MS }, any)) ?? failures;
  }

  /** Refreshes the list of brokers. kafkajs hides the list if a topic has an error, so this asks about all topics. */
  async #discover(): Promise<string[]> {
    const nodeIds = this.getNodeIds();
    const listing = this.#askAbout(undefined, nodeIds[this.#turn++ % nodeIds.length] ?? SEED);
    const settled = listing.catch(() => null);
    await (nodeIds.length === 0 ? settled : waitAtMost({ clock: this.#clock, timeoutMs: HEDGE_MS }, settled));
    return this.getNodeIds();
  }

  async #askAbout(topic: string | undefined, nodeId: string): Promise<Metadata> {
    const metadata = await this.#send(nodeId, 'metadata', (broker) => broker.metadata(topic ? [topic] : []));
    const current = new Map(metadata.brokers.map((broker) => [`${broker.nodeId}`, broker]));
    for (const [id, { host, port }] of this.#addresses)
      if (current.get(id)?.host !== host || current.get(id)?.port !== port) this.#drop(id);
    this.#addresses = current;
    return metadata;
  }

  async #send<Result>(nodeId: string, lane: Lane, request: (broker: AnyBroker) => Promise<Result>): Promise<Result> {
    this.#lifetime.requireOpen();
    const address = this.#addresses.get(nodeId);
    if (address === undefined && nodeId !== SEED) throw unavailableError('Kafka', `the broker ${nodeId} is down`);
    const links = this.#links.getOrInsertComputed(nodeId, () => new Map());
    const link = links.getOrInsertComputed(lane, () => new BrokerLink(this.#factory, this.#clock, address));
    try {
      return await link.call(lane === 'metadata' ? ATTEMPT_MS : MAX_REQUEST_MS, (broker) => {
        // kafkajs logs each missing topic as an error, although most groups have no dead-letter topic.
        if (lane === 'metadata') for (const connection of broker.connectionPool.pool) connection.logError = () => {};
        return request(broker as unknown as AnyBroker);
      });
    } catch (error) {
      if (!isRefusal(error) && links.get(lane) === link) {
        links.delete(lane);
        link.close();
      }
      throw error;
    }
  }

  #drop(nodeId: string): void {
    for (const link of this.#links.get(nodeId)?.values() ?? []) link.close();
    this.#links.delete(nodeId);
  }
}

/** Whether a broker has answered with an error code, so that its connection works. */
function isRefusal(error: unknown): boolean {
  return findKafkaError(error, /^[A-Z_]+$/) !== undefined && findKafkaError(error, /SASL/) === undefined;
}
