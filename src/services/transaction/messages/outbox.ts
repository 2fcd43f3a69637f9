/**
 * The transactional outbox. A relay deletes each message once it is sent, so all relays of a table must have the same
 * target; the `rivals` guard detects a relay that has a different one.
 */
import { checkHandler } from '../../../core/callback-results.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { onAbort } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import { trace } from '../../../host/requests/traced.ts';
import { FAILURE_KEYS, createFailureHandler, type FailureOptions } from './failures.ts';
import { MessageTable, encodeMessageBody, type MessageCount } from './message-table.ts';
import {
  throwIfErrorResponse,
  randomId,
  traced,
  type FailingMessage,
  type Message,
  type TracedMessage,
} from './message.ts';
import { Relay, RELAY_KEYS, type RelayOptions, type RelayWork } from './relay.ts';
import { checkLocalRelays, TargetGuard, resolveTarget } from './target.ts';

/** Options of an {@link Outbox}. */
export interface OutboxOptions {
  /** The table of the messages. @defaultValue `'quorate_outbox'` */
  readonly table?: string;
  /**
   * Whether each transaction with a message sends NOTIFY to the channel `quorate_outbox`, so that other processes learn
   * of it at once. Only for PostgreSQL. Transactions that send NOTIFY commit one at a time, so avoid it with many
   * concurrent commits. An XA branch sends no NOTIFY. With the `postgres` package, listen with
   * `await sql.listen('quorate_outbox', relay.wake)`.
   *
   * @defaultValue `false`: other processes poll for messages every `pollMs`
   */
  readonly notify?: boolean;
  /**
   * Whether messages keep the trace in which they were added, in the column `traceparent`. `createTable` adds the
   * column if it is missing. Processes without this option can use the same table. In your own
   * migrations, run `ALTER TABLE quorate_outbox ADD COLUMN traceparent text`.
   *
   * @defaultValue `false`: the table needs no such column
   */
  readonly traces?: boolean;
}

/** A message to add to an {@link Outbox}. */
export interface OutboxMessage<Body = unknown> {
  /**
   * What the message is about, such as the id of an order: messages with the same key are sent in order. At most 128
   * characters.
   */
  readonly key: string;
  /**
   * The content of the message, stored as JSON of at most a million characters. A `Date` arrives as its ISO
   * string. What JSON cannot hold, such as a `Map`, bytes or `NaN`, is refused.
   */
  readonly body: Body;
  /** The message's id, by which receivers detect duplicates. At most 128 characters. @defaultValue a random id */
  readonly id?: string;
}

/**
 * Sends a message. If it throws, or resolves with a `Response` that is not `ok` or was redirected, the message is sent
 * again later.
 */
export type SendMessage<Body = unknown> = (
  message: Message<Body>,
  options: { readonly signal: AbortSignal },
) => unknown;

/**
 * Options of {@link Outbox.relay}. While a message waits after a failure, later messages with the same key also wait.
 */
export type OutboxRelayOptions = RelayOptions &
  FailureOptions & {
    /**
     * How long a send that ignores its aborted signal keeps its key, in milliseconds. Then the message is sent again,
     * and later ones may overtake the stuck send. May be `Infinity`.
     *
     * @defaultValue ten times `timeoutMs`, and at least 600000
     */
    readonly maxStuckMs?: number;
    /**
     * A name for the destination of the messages: 1 to 80 ASCII characters. Relays with the same name share the
     * messages, even if their send functions differ. A relay that finds another relay with a different name takes no
     * messages, and reports `relay-conflict`. It takes over when all relays with the other name have ended, so a
     * rolling deploy can change the target. Stop a relay that was started by mistake before you restart the right ones.
     *
     * Relays without a target share the messages only with each other. The default names no server, so set a target if
     * two servers of one kind have the same stream or queue.
     *
     * @defaultValue the stream of `toStream`, or the queue or exchange of `toRabbitMq`; none for your own function
     */
    readonly target?: string;
  };

/**
 * The default concurrency for built-in adapters. They batch many keys into one request, so high concurrency is cheap.
 */
const ADAPTER_CONCURRENCY = 256;

/**
 * Messages that are sent if, and only if, a database transaction commits. Messages are stored in the transaction, and a
 * relay sends them. Messages with the same key are sent in order. Each message is sent at least once, so receivers
 * should use an `Inbox` or be idempotent.
 */
export class Outbox {
  readonly database: Database;
  readonly #table: MessageTable;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: OutboxOptions = {}) {
    const { table = 'quorate_outbox', notify = false, traces = false } = options;
    checkOptionKeys('Outbox', options, 'table notify traces');
    if (notify && database.dialect !== 'postgres')
      throw new InvalidOptionError('notify', notify, `false for ${database.dialect}: only PostgreSQL has NOTIFY`);
    this.database = database;
    this.#table = new MessageTable(database, table, 'keys', {
      channel: notify ? 'quorate_outbox' : undefined,
      traces,
    });
  }

  /** The statements that create the tables, for your own migrations. */
  get schema(): readonly string[] {
    return [...this.#table.schema];
  }

  /** Creates the tables if they are missing. */
  createTable(): Promise<void> {
    return this.#table.create();
  }

  /**
   * Adds a message in a transaction. Update the rows that the message is about first, so that the messages of a key
   * have the same order as the updates.
   *
   * @param query - runs a statement in that transaction
   * @returns the id of the message
   * @throws InvalidOptionError; QuorateError with code `not-encodable`, `too-large` or `missing-table`
   */
  async add(query: DriverQuery, message: OutboxMessage): Promise<string> {
    const { key, body, id = randomId() } = message;
    const text = encodeMessageBody(body);
    const traceContext: TracedMessage = { id, name: this.#table.name };
    await trace(traced.outbox, traceContext, () =>
      this.#table.insert(query, { id, key, text, traceparent: traceContext.traceparent }),
    );
    return id;
  }

  /**
   * Starts a relay that sends messages in the background, including messages that other processes added. Each message
   * goes to one relay, so all relays of an outbox must send to the same destination.
   *
   * @throws InvalidOptionError; QuorateError with code `relay-conflict` if this process already has a relay for this
   *   outbox with a different `target`, on the same `Database` object
   */
  relay<Body = unknown>(send: SendMessage<Body>, options: OutboxRelayOptions = {}): Relay {
    checkHandler('send', send, 'a function that sends a message');
    checkOptionKeys('relay', options, `${RELAY_KEYS} ${FAILURE_KEYS} maxStuckMs target`);
    const target = resolveTarget(send, options.target);
    const localRelay = { table: this.#table.name, target };
    const runningRelays = checkLocalRelays(this.database, localRelay);
    const work: RelayWork = {
      send: ({ id, key, text, attempts, traceparent }, signal) => {
        const traceContext: TracedMessage = { id, name: this.#table.name, traceparent };
        return trace(traced.relay, traceContext, async () => {
          const message = { id, key, body: JSON.parse(text) as Body, attempt: attempts + 1 };
          const { traceparent } = traceContext;
          const answer = await send(traceparent === undefined ? message : { ...message, traceparent }, { signal });
          throwIfErrorResponse(answer, this.database.clock);
        });
      },
      keepsOrder: true,
      finish: (messages) => this.#table.remove(messages),
      fail: createFailureHandler(this.#table, options),
      rivals: new TargetGuard(this.#table, target),
      start: (closing) => {
        runningRelays.add(localRelay);
        onAbort(closing, () => runningRelays.delete(localRelay));
        return target.adapter?.use?.();
      },
    };
    const { concurrency = target.adapter && ADAPTER_CONCURRENCY } = options;
    return new Relay(this.#table, work, concurrency === undefined ? options : { ...options, concurrency });
  }

  /** Counts the unsent messages. The query counts all rows of the table. */
  status(): Promise<MessageCount> {
    return this.#table.count();
  }

  /** Lists failed messages that will be resent, with their bodies, the next due first. */
  failing(options: { readonly limit?: number } = {}): Promise<readonly FailingMessage[]> {
    return this.#table.failing(options);
  }

  /** Resends a failed message now. @returns whether a failed message has this id */
  retry(id: string): Promise<boolean> {
    return this.#table.retry(id);
  }

  /**
   * Removes a failed message, so that it is never sent and later messages of its key can proceed.
   *
   * @returns whether a failed message had this id
   */
  drop(id: string): Promise<boolean> {
    return this.#table.drop(id);
  }
}
