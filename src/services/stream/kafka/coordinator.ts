import type { Clock } from '../../../core/clock.ts';
import { linkAbort, sleepInBackground, unlessAborted, Lifetime } from '../../../core/waiting/index.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import { BrokerLink, type Address, type BrokerFactory, type GroupBroker } from './broker-link.ts';
import { findKafkaError } from './errors.ts';

/** When each of several brokers is asked for the coordinator, in milliseconds, unless an earlier one has answered. */
const LOOKUP_DELAYS_MS = [0, 250, 500];

/** How often a blocked request checks that its broker is still the coordinator, in milliseconds. */
const RECHECK_MS = 2000;

/** Kafka's code for the coordinator of a group, as opposed to that of a transaction. */
const GROUP_COORDINATOR = 0;

/** Errors that come from the right broker over a working connection. */
const COORDINATOR_ERRORS = /^(REBALANCE_IN|ILLEGAL_GENERATION|UNKNOWN_MEMBER|GROUP_LOAD|UNKNOWN_TOPIC)|DoesNotSupport/;

/**
 * A member has two connections, since each answers in order: a commit that waits for a slow replica must not delay
 * heartbeats, and a join blocks its connection until all members have joined.
 */
type Channel = 'membership' | 'offsets';

/** Sends a member's requests to the broker that coordinates its group, and finds that broker again after a failure. */
export class Coordinator {
  /** The cluster's brokers, as far as known. They are asked for the coordinator besides the client's `brokers`. */
  brokers: readonly Address[] = [];
  readonly #factory: BrokerFactory;
  readonly #clock: Clock;
  readonly #groupId: string;
  readonly #links = new Map<Channel, BrokerLink>();
  readonly #lifetime = new Lifetime('the consumer');
  #address: Address | undefined;
  #isAddressTrusted = false;
  #lookup: Promise<void> | undefined;
  #askedBrokers = 0;

  constructor(factory: BrokerFactory, clock: Clock, groupId: string) {
    this.#factory = factory;
    this.#clock = clock;
    this.#groupId = groupId;
  }

  /** Sends a request once. @throws the error of kafkajs; TimeoutError; ClosedError */
  async call<Result>(
    channel: Channel,
    timeoutMs: number,
    request: (broker: GroupBroker) => Promise<Result>,
  ): Promise<Result> {
    if (!this.#isAddressTrusted && !this.#links.has(channel)) await this.#find();
    this.#lifetime.requireOpen();
    const link = this.#links.get(channel) ?? new BrokerLink(this.#factory, this.#clock, this.#address);
    this.#links.set(channel, link);
    const ended = new AbortController();
    void this.#recheckUntil(ended.signal);
    try {
      return await link.call(timeoutMs, request);
    } catch (error) {
      if (this.#links.get(channel) === link && findKafkaError(error, COORDINATOR_ERRORS) === undefined) {
        this.#isAddressTrusted = false;
        this.#links.delete(channel);
        link.close();
      }
      throw error;
    } finally {
      ended.abort(null);
    }
  }

  close(): void {
    void this.#lifetime.close();
    this.#disconnect();
  }

  #disconnect(): void {
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
  }

  /** A frozen coordinator looks like one that waits for other members. Only the other brokers can tell them apart. */
  async #recheckUntil(ended: AbortSignal): Promise<void> {
    for (;;) {
      await sleepInBackground(this.#clock, RECHECK_MS, ended);
      if (ended.aborted) return;
      await this.#find().catch(() => null); // the request has its own timeout
    }
  }

  /** Looks up the coordinator. If it has moved, the requests that wait for the former one fail. */
  #find(): Promise<void> {
    const find = async (): Promise<void> => {
      const ended = new AbortController();
      const unlink = linkAbort(ended, [this.#lifetime.signal]);
      try {
        const address = await Promise.any(LOOKUP_DELAYS_MS.map((delayMs) => this.#askBroker(delayMs, ended.signal)));
        if (address.host !== this.#address?.host || address.port !== this.#address.port) this.#disconnect();
        this.#address = address;
        this.#isAddressTrusted = true;
      } catch (error) {
        throw (error as AggregateError).errors[0];
      } finally {
        unlink();
        ended.abort();
      }
    };
    return (this.#lookup ??= find().finally(() => (this.#lookup = undefined)));
  }

  async #askBroker(delayMs: number, ended: AbortSignal): Promise<Address> {
    if (delayMs > 0) await sleepInBackground(this.#clock, delayMs, ended);
    ended.throwIfAborted();
    const address = [undefined, ...this.brokers][this.#askedBrokers++ % (this.brokers.length + 1)];
    const link = new BrokerLink(this.#factory, this.#clock, address);
    const request = { groupId: this.#groupId, coordinatorType: GROUP_COORDINATOR };
    const answer = link.call(ATTEMPT_MS, (broker) => broker.findGroupCoordinator(request));
    return (await unlessAborted(answer, ended).finally(() => link.close())).coordinator;
  }
}
