import { callListeners } from '../../../core/call-listener.ts';
import { checkHandler } from '../../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { originOf } from '../../../core/response.ts';
import { decideRetry } from '../../../core/waiting/retry-decision.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import { readTableOption } from '../../../engines/sql/table.ts';
import { BACK_OFF, checkRetryDelays, failureReporter, HOUR, MINUTE, SECOND, type Pauses } from './failures.ts';
import { MessageTable, NEVER, encodeMessageBody, type MessageCount, type StoredMessage } from './message-table.ts';
import { throwIfErrorResponse, randomId, type FailingMessage } from './message.ts';
import { Relay, RELAY_KEYS, type RelayOptions, type RelayWork } from './relay.ts';

/** Options of {@link Notifications}. */
export interface NotificationsOptions {
  /** The table of the notifications. @defaultValue `'quorate_notifications'` */
  readonly table?: string;
}

/** A notification to add to {@link Notifications}. */
export interface NewNotice<Body = unknown> {
  /** The receiver of the notification, such as a URL. */
  readonly to: string;
  /** The subject of the notification, such as the id of an order. At most 128 characters. */
  readonly about: string;
  /** The content of the notification, sent as JSON. A `Date` arrives as its ISO string. */
  readonly body: Body;
  /**
   * The notification's id. Adding it again for the same receiver does nothing. Each receiver needs its own id.
   *
   * @defaultValue a random id
   */
  readonly id?: string;
}

/** A notification as it is sent. */
export interface Notice<Body = unknown> extends Required<NewNotice<Body>> {
  /**
   * A number that increases with each notification. A receiver can ignore a notification that is older than the last
   * one it got about the same subject.
   */
  readonly sequence: number;
  /** The number of this attempt to send the notification, from 1. */
  readonly attempt: number;
  /** The body as a JSON string. The signature covers this string. */
  readonly text: string;
  /**
   * HTTP headers: the content type; the id, timestamp and signature as specified by Standard Webhooks; and
   * `webhook-sequence`, which has `sequence` and is not covered by the signature.
   */
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * The delivery status of a notification. `failed`: its last attempt failed; `retry` starts again from the first
 * attempt.
 */
export interface NoticeStatus {
  readonly id: string;
  readonly about: string;
  readonly to: string;
  readonly body: unknown;
  readonly sequence: number;
  readonly state: 'waiting' | 'received' | 'failed';
  /** The number of failed attempts. */
  readonly attempts: number;
  /** Why the last attempt failed; `null` if no attempt failed, or the notification was received since. */
  readonly reason: string | null;
}

/** Options of {@link Notifications.relay}. */
export interface NotificationRelayOptions extends RelayOptions {
  /**
   * How long to wait after each failure, in milliseconds. If the attempt after the last delay also fails, the
   * notification is marked `failed`.
   *
   * @defaultValue 16 delays that grow from 10 seconds to 8 hours, about three days in total
   */
  readonly pausesMs?: Pauses;
  /**
   * Returns the value of the header `webhook-signature`. The first argument is the string to sign: the notification's
   * id, the timestamp in seconds and the JSON body, joined by dots. Use the second to choose the receiver's secret.
   *
   * @defaultValue none: no signature
   */
  readonly sign?: (content: string, notice: Omit<Notice, 'headers'>) => string | Promise<string>;
  /**
   * Called for a notification whose last attempt failed.
   *
   * @defaultValue none: each failure goes to `onError` or `log`
   */
  readonly onAlarm?: (notice: FailingMessage) => void;
}

/**
 * Sends a notification. The notification counts as received unless the function throws, or resolves with a `Response`
 * that is not `ok` or was redirected. If receivers must reply with a specific string, such as `success`, throw on any other reply.
 */
export type SendNotice<Body = unknown> = (notice: Notice<Body>, options: { readonly signal: AbortSignal }) => unknown;

/**
 * Matches the prefix of a notification's stored JSON that identifies its host, such as `{"to":"https://example.com/`.
 * If `to` is not a URL, the prefix includes all of it. The relay uses the prefix to share its concurrency among hosts.
 */
const HOST_PREFIX = /^\{"to":"(?:\w+:\/\/(?:[^"\\/?#]|\\.)+|(?:[^"\\]|\\.)+)./;

/** The default delays between retries, which add up to about three days. */
const DEFAULT_RETRY_DELAYS: Pauses = [
  ...[10 * SECOND, 30 * SECOND, 2 * MINUTE, 10 * MINUTE, 30 * MINUTE, HOUR, 2 * HOUR, 4 * HOUR],
  ...Array.from({ length: 8 }, () => 8 * HOUR),
];

/**
 * Delivers notifications, such as webhooks to customers' servers. Retries with increasing backoff, for days, until a
 * notification is received. Notifications do not wait for each other, so a later one may arrive first. They are not
 * traced.
 *
 * Hosts take turns, so the backlog of one does not delay the others.
 *
 * A relay sends up to `concurrency` notifications at once. A slow host, whose last call took over a second, gets an
 * equal share of that concurrency, and at most half. Hosts that time out share the half that retries use. Waiting for
 * a turn does not count as an attempt.
 */
export class Notifications {
  readonly #table: MessageTable;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: NotificationsOptions = {}) {
    const table = readTableOption('Notifications', options, 'quorate_notifications');
    this.#table = new MessageTable(database, table, 'due', { bodyOf: (text) => (JSON.parse(text) as NewNotice).body });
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
   * Adds a notification, inside the transaction that changes the notification's subject.
   *
   * @param query - runs a statement in that transaction
   * @returns the id of the notification
   * @throws InvalidOptionError; QuorateError with code `not-encodable`, `too-large` or `missing-table`
   * @throws QuorateError with code `id-reused` if a notification for another receiver has this id
   */
  async add(query: DriverQuery, notice: NewNotice): Promise<string> {
    const { to, about, body, id = randomId() } = notice;
    if (typeof to !== 'string' || to === '') throw new InvalidOptionError('to', to, 'a string, such as a URL');
    encodeMessageBody(body); // refuses a body that would be left out
    const text = encodeMessageBody({ to, body });
    const due = this.#table.now();
    if (await this.#table.insert(query, { id, key: about, text, due })) return id;
    const stored = await this.#table.textOf(query, id);
    if (stored !== undefined && (JSON.parse(stored) as NewNotice).to === to) return id;
    const problem = `${this.#table.name} already has the notification ${id}, but not for this receiver`;
    throw new QuorateError('id-reused', `${problem}; give each receiver its own id, such as EVENT-RECEIVER`);
  }

  /**
   * Starts a relay that sends notifications in the background, including notifications that other processes added.
   *
   * @throws InvalidOptionError
   */
  relay<Body = unknown>(send: SendNotice<Body>, options: NotificationRelayOptions = {}): Relay {
    checkHandler('send', send, 'a function that sends a notice');
    const { pausesMs = DEFAULT_RETRY_DELAYS, onAlarm, sign } = options;
    checkOptionKeys('relay', options, `${RELAY_KEYS} pausesMs sign onAlarm`);
    checkRetryDelays('pausesMs', pausesMs);
    const { clock } = this.#table.database;
    const reportPostponed = failureReporter(this.#table, options, 'is sent again later');
    const reportGivenUp = failureReporter(this.#table, options, 'is given up');
    const retries = { ...BACK_OFF, pausesMs: [...pausesMs], maxAttempts: pausesMs.length + 1, retriesFinal: true };
    const work: RelayWork = {
      send: async (message, signal) => {
        const { id, about, to, body, sequence } = toStatus(message);
        const attempt = message.attempts + 1;
        const notice = { id, about, to, body: body as Body, sequence, attempt, text: JSON.stringify(body) };
        const headers = await headersOf(notice, Math.floor(clock.wall() / 1000), sign);
        const answer = await send({ ...notice, headers }, { signal });
        throwIfErrorResponse(answer, clock);
      },
      receiverOf: (message) => originOf(toStatus(message).to),
      laneOf: ({ text }) => HOST_PREFIX.exec(text)?.[0] ?? text.slice(0, 100),
      finish: (messages) => this.#table.keep(messages),
      fail: async (message, error) => {
        const { isDead, backoffMs } = decideRetry(error, message.attempts + 1, retries);
        const failed = await this.#table.postpone(message, isDead ? null : backoffMs, error);
        if (onAlarm === undefined) (isDead ? reportGivenUp : reportPostponed)(error, failed);
        else if (isDead) callListeners(() => onAlarm(failed));
      },
    };
    return new Relay(this.#table, work, options);
  }

  /**
   * Lists the notifications about one subject, oldest first. Use it to let a receiver catch up on notifications that it
   * may have missed. It returns up to `limit` notifications, 100 by default. For the next page, pass the last
   * `sequence` as `after`.
   */
  async about(
    about: string,
    options: { readonly limit?: number; readonly after?: number } = {},
  ): Promise<readonly NoticeStatus[]> {
    const { limit = 100, after = 0 } = checkOptionKeys('about', options, 'limit after');
    checkNumber('limit', limit, { min: 1 });
    checkNumber('after', after, { min: 0 });
    return (await this.#table.ofKey(about, limit, after)).map(toStatus);
  }

  /** Counts the notifications that are still to be sent. Those with no attempts left are only listed by `failing`. */
  status(): Promise<MessageCount> {
    return this.#table.count(`due > 0 AND due < ${NEVER}`);
  }

  /**
   * Lists failed notifications: first those that will be retried, the next due first; then those with no attempts left.
   */
  failing(options: { readonly limit?: number } = {}): Promise<readonly FailingMessage[]> {
    return this.#table.failing(options);
  }

  /**
   * Resends a failed notification now, and restarts its retry schedule.
   *
   * @returns whether a failed notification has this id
   */
  retry(id: string): Promise<boolean> {
    return this.#table.retry(id);
  }

  /**
   * Deletes a notification that `failing` lists, and forgets its id.
   *
   * @returns whether a failed notification had this id
   */
  drop(id: string): Promise<boolean> {
    return this.#table.drop(id);
  }

  /**
   * Deletes up to `limit` notifications that were received or have failed, and were added at least `olderThanMs` ago.
   *
   * @returns the number of deleted notifications; call again while that number equals `limit`
   */
  clean(olderThanMs: number, limit = 1000): Promise<number> {
    return this.#table.clean(olderThanMs, limit);
  }
}

function toStatus({ place: rowId, id, key, text, attempts, reason, due }: StoredMessage): NoticeStatus {
  const { to, body } = JSON.parse(text) as { readonly to: string; readonly body: unknown };
  const state = due === 0 ? 'received' : due === NEVER ? 'failed' : 'waiting';
  return { id, about: key, to, body, sequence: rowId, state, attempts, reason };
}

async function headersOf(
  notice: Omit<Notice, 'headers'>,
  seconds: number,
  sign: NotificationRelayOptions['sign'],
): Promise<Readonly<Record<string, string>>> {
  const { id, text, sequence } = notice;
  const headers = {
    'content-type': 'application/json',
    'webhook-id': id,
    'webhook-timestamp': String(seconds),
    'webhook-sequence': String(sequence),
  };
  if (sign === undefined) return headers;
  return { ...headers, 'webhook-signature': await sign(`${id}.${seconds}.${text}`, notice) };
}
