import type { MsgHdrs } from '@nats-io/transport-node';
import type { Clock } from '../../../core/clock.ts';
import { QuorateError, type Outcome } from '../../../core/errors.ts';
import { unlessAborted, withTimeout } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import type { OpenLink } from '../../coordination/nats/connect.ts';
import type { JetStream } from '../../coordination/nats/connection.ts';
import { MAX_PAGE_BYTES } from '../engine.ts';
import type { Message } from './format.ts';

export type Signal = AbortSignal | undefined;

/** The messages to read from a JetStream stream. */
export interface Range {
  readonly from: number;
  /** The maximum number of messages to read. */
  readonly count: number;
  /** Reads only messages with this subject. */
  readonly subject?: string | undefined;
}

/**
 * The timeout for pulling a page with a consumer, and how long consumers are avoided after a failure, in milliseconds.
 */
const [PULL_MS, PULL_COOLDOWN_MS] = [2000, 10_000];

export const NANOS_PER_MS = 1_000_000;

/** The engine's NATS connection. Each request has a timeout, and is aborted when the engine closes. */
export class Server {
  readonly open: OpenLink;
  readonly clock: Clock;
  readonly #calls: EngineCalls;
  #cooldownUntil = -Infinity;

  constructor(open: OpenLink, { clock, callTimeoutMs }: ServerSettings) {
    this.open = open;
    this.clock = clock;
    this.#calls = new EngineCalls({ engine: 'NATS', clock, timeoutMs: callTimeoutMs });
  }

  /** The server's maximum message size. */
  get maxPayloadBytes(): number {
    return this.open.connection.info?.max_payload ?? Infinity;
  }

  /**
   * Runs a JetStream request with a timeout.
   * @param outcome - the outcome to report if the request gets no response
   */
  run<Result>(
    callerSignal: Signal,
    outcome: Outcome,
    action: (jetStream: JetStream) => Promise<Result>,
  ): Promise<Result> {
    return this.#calls.run(callerSignal, (signal) => this.open.link.run(signal, outcome, action));
  }

  /**
   * Reads the first messages of a range with an ephemeral consumer, possibly from a lagging replica. Returns no
   * messages on failure: a cluster may place the consumer on a dead server, and an account may forbid consumers.
   */
  async pull(signal: Signal, stream: string, range: Range): Promise<readonly Message[]> {
    const { clock } = this;
    if (clock.now() < this.#cooldownUntil) return [];
    const limit = { clock, signal, what: 'a consumer', timeoutMs: PULL_MS };
    try {
      return await this.run(signal, 'failed', (jetStream) =>
        withTimeout(limit, (pullSignal) => this.#pull(jetStream, stream, range, pullSignal)),
      );
    } catch {
      signal?.throwIfAborted();
      this.#cooldownUntil = clock.now() + PULL_COOLDOWN_MS;
      return [];
    }
  }

  async #pull(jetStream: JetStream, stream: string, range: Range, signal: AbortSignal): Promise<readonly Message[]> {
    const { consumers } = jetStream.manager;
    const { name, num_pending: pending } = await consumers.add(stream, {
      deliver_policy: 'by_start_sequence',
      opt_start_seq: range.from,
      ...(range.subject !== undefined && { filter_subject: range.subject }),
      ack_policy: 'none',
      mem_storage: true,
      num_replicas: 1,
      inactive_threshold: 2 * PULL_MS * NANOS_PER_MS, // cleans up if this process dies
    });
    try {
      if (pending === 0) return [];
      const messages = await this.#fetch(jetStream, `${stream}.${name}`, Math.min(range.count, pending), signal);
      // Before NATS 2.11, a replica that is still catching up lowers the start to its own end.
      return messages.filter(({ sequence }) => sequence >= range.from);
    } finally {
      await consumers.delete(stream, name).catch(() => null); // on failure, the consumer expires
    }
  }

  /** Sends the pull request directly, because the client cannot limit a fetch by both count and bytes. */
  async #fetch(
    { connection, manager }: JetStream,
    consumer: string,
    batch: number,
    signal: AbortSignal,
  ): Promise<readonly Message[]> {
    const messages: Message[] = [];
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const reply = this.open.createInbox();
    const subscription = connection.subscribe(reply, {
      callback(error, message) {
        if (error !== null) return reject(error);
        const tokens = message.reply?.split('.') ?? [];
        // The reply subject carries the message's metadata. Newer servers insert two more tokens, for the domain and
        // account.
        const [sequence, deliveryNumber, nanos] = tokens.slice(tokens.length === 9 ? 5 : 7);
        if (Number(deliveryNumber) !== messages.length + 1) return resolve(); // a status message, or a message was lost
        const { subject, headers, data: payload } = message;
        const time = Number(nanos!.slice(0, -6));
        messages.push({ subject, sequence: Number(sequence), time, headers: toMap(headers), payload });
        if (messages.length === batch) resolve();
      },
    });
    try {
      const request = JSON.stringify({ batch, max_bytes: 2 * MAX_PAGE_BYTES, expires: (PULL_MS / 2) * NANOS_PER_MS });
      connection.publish(`${manager.getOptions().apiPrefix}.CONSUMER.MSG.NEXT.${consumer}`, request, { reply });
      await unlessAborted(promise, signal);
      return messages;
    } finally {
      subscription.unsubscribe();
    }
  }

  close(): Promise<void> {
    this.#calls.close();
    return this.open.link.close();
  }
}

/** Converts headers to a map. The values of a repeated header are joined with newlines. */
export function toMap(headers: MsgHdrs | undefined): ReadonlyMap<string, string> {
  const map = new Map<string, string>();
  for (const [name, values] of headers ?? []) map.set(name, values.length === 1 ? values[0]! : values.join('\n'));
  return map;
}

/** The error for a state that only a manual change can cause. @param problem - the problem and its remedy */
export function damagedError(problem: string): QuorateError {
  return new QuorateError('state-damaged', `NATS: ${problem}`);
}
