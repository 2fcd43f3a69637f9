/**
 * Half messages: a message is first stored as pending, then its local transaction runs, and the message moves to the
 * outbox only if that transaction commits. A background check settles the messages of senders that died in between.
 */
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type Report, type ReportOptions, Reporter, type Warner } from '../../../core/report.ts';
import { observeLease, observeRetry } from '../../../core/waiting/index.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { BranchFence } from '../fence.ts';
import { tryEnterFence } from '../finish.ts';
import { CommitOrder, earlierThan, operationOf, type CommittedHalfMessage } from './commit-order.ts';
import { FAILURE_KEYS, createFailureHandler, type FailureOptions } from './failures.ts';
import { HalfTable } from './half-table.ts';
import { encodeMessageBody, type MessageCount, type StoredMessage } from './message-table.ts';
import { randomId, type FailingMessage } from './message.ts';
import type { Outbox, OutboxMessage } from './outbox.ts';
import { Relay, RELAY_KEYS, type RelayOptions } from './relay.ts';

/**
 * Options of {@link HalfMessages}. `onError` gets the errors that made `send` leave a message for `check` to settle,
 * and the errors of `check`.
 */
export interface HalfMessagesOptions extends ReportOptions {
  /**
   * Names the database in which the local transactions run: 1 to 20 letters, digits and _. Each such database needs a
   * unique name, since a check looks for a producer's transactions in only one database.
   */
  readonly producer: string;
  /** The outbox that sends the messages. It may be in a different database from the local transactions. */
  readonly outbox: Outbox;
  /** A fence in the database of the local transactions. */
  readonly fence: BranchFence;
  /**
   * How long a local transaction may take to begin, in milliseconds. After that time, a check can prevent it from
   * committing.
   *
   * @defaultValue 6000
   */
  readonly checkAfterMs?: number;
}

type MessageRef = Pick<StoredMessage, 'id' | 'key'>;

/** Options of {@link HalfMessages.check}. */
export type CheckOptions = RelayOptions & FailureOptions;

/**
 * Messages that are sent if, and only if, a local transaction commits, where that transaction and the outbox are in
 * different databases. A message is stored before the transaction and released after it. If the process dies in
 * between, a background check asks the transaction's database whether the transaction committed. With a single
 * database, use an {@link Outbox} alone: it needs fewer writes. A half message costs two extra transactions, one query,
 * and two rows in the fence. It loses its trace if the check releases it.
 */
export class HalfMessages {
  readonly #outbox: Outbox;
  readonly #fence: BranchFence;
  readonly #table: HalfTable;
  readonly #order: CommitOrder;
  readonly #checkAfterMs: number;
  readonly #reporting: ReportOptions;
  readonly #warner: Warner;
  readonly #report: Report<[id: string]>;
  /** The calls of `send` in progress. If the process dies, only a check settles their messages. */
  #openSends = 0;

  /** @throws InvalidOptionError */
  constructor(options: HalfMessagesOptions) {
    const { producer, outbox, fence, checkAfterMs = 6000, onError, log } = options;
    checkOptionKeys('HalfMessages', options, 'producer outbox fence checkAfterMs onError log');
    if (typeof producer !== 'string' || !/^\w{1,20}$/.test(producer))
      throw new InvalidOptionError('producer', producer, '1 to 20 letters, digits and _');
    this.#checkAfterMs = checkNumber('checkAfterMs', checkAfterMs, { min: 0, max: 1e9 });
    observeLease(outbox.database.clock, checkAfterMs, () => this.#openSends > 0);
    this.#outbox = outbox;
    this.#fence = fence;
    this.#table = new HalfTable(outbox.database, `quorate_half_${producer}`, 'due');
    this.#order = new CommitOrder(fence);
    this.#reporting = { onError, log };
    const event = `a half message of ${producer} waits for its check`;
    const reporter = new Reporter<[string]>({ onError, log, clock: outbox.database.clock });
    this.#warner = reporter;
    this.#report = reporter.failures(event, (id) => ({ id }));
  }

  /** The statements that create the tables, for your own migrations, in the database of the outbox. */
  get schema(): readonly string[] {
    return [...this.#table.schema];
  }

  /** Creates the tables if they are missing. */
  createTable(): Promise<void> {
    return this.#table.create();
  }

  /**
   * Runs a local transaction with a message that is sent if it commits. Calling it again with the same id repeats no
   * work, even while the first call runs. Messages with the same key are sent in the order of their transactions, if
   * these change a common row or follow each other.
   *
   * @returns what `work` returns
   * @throws whatever `work` throws, and the same errors as {@link BranchFence.run}. If the transaction committed
   * despite the error, the message is still sent
   * @throws QuorateError with code `checked-too-early`: the transaction began so late that a check had discarded the
   * message; nothing happened
   */
  async send<Result>(message: OutboxMessage, work: (query: Query) => Result | Promise<Result>): Promise<Result> {
    this.#openSends++;
    try {
      return await this.#send(message, work);
    } finally {
      this.#openSends--;
    }
  }

  async #send<Result>(message: OutboxMessage, work: (query: Query) => Result | Promise<Result>): Promise<Result> {
    const { key, body, id = randomId() } = message;
    const { clock } = this.#outbox.database;
    const halfMessage = {
      id,
      key,
      text: encodeMessageBody(body),
      due: clock.wall() + this.#checkAfterMs,
    };
    const isNew = await this.#table.retain(halfMessage);
    const reportAndLeaveForCheck = (error: unknown): void => {
      observeRetry(clock, this.#table.name, this.#checkAfterMs, error);
      this.#report(error, id);
    };
    let [hasRun, hasFailed] = [false, false];
    const attempt = async (query: Query): Promise<Result> => {
      hasRun = hasFailed = true;
      const result = await work(query);
      await this.#order.stamp(query, id);
      hasFailed = false;
      return result;
    };
    const answer = await this.#fence.run(operationOf(id), attempt).catch(async (error: unknown) => {
      // If the work failed, the transaction was rolled back. After any other error, it may have committed, so ask the
      // fence table.
      await (hasFailed ? this.#table.release(id) : this.#settle(halfMessage)).catch(reportAndLeaveForCheck);
      throw error;
    });
    if (answer.verdict === 'late') {
      const remedy = 'send it again with another id; if this happens often, raise checkAfterMs';
      throw new QuorateError(
        'checked-too-early',
        `the transaction of message ${id} began too late, after a check had discarded the message; ${remedy}`,
      );
    }
    // If an earlier call committed and its message row was gone, that message has already moved to the outbox. The
    // verdict is also `repeated` if this call committed, but the response to its COMMIT was lost.
    const wasSubmitted = answer.verdict === 'repeated' && isNew && !hasRun;
    await (wasSubmitted ? this.discard(id) : this.#release(halfMessage)).catch(reportAndLeaveForCheck);
    return answer.result as Result;
  }

  /**
   * Releases a message whose transaction has committed, after the messages with the same key that committed before it.
   */
  async #release({ id, key }: MessageRef): Promise<void> {
    const committed: CommittedHalfMessage[] = [];
    for await (const ids of this.#table.idsOf(key)) {
      const isAlone = committed.length === 0 && ids.every((messageId) => messageId === id);
      if (!isAlone) committed.push(...(await this.#order.committed(ids)));
    }
    for (const messageId of [...earlierThan(id, committed), id]) await this.submit(messageId);
  }

  /**
   * Releases a message by hand, so that it is sent even if its transaction did not commit or earlier messages still
   * wait.
   *
   * @returns `false` if the message was already released or discarded
   */
  submit(id: string): Promise<boolean> {
    return this.#outbox.database.transaction(async (query) => {
      const halfMessage = await this.#table.deleteReturning(query, id);
      if (halfMessage !== null)
        await this.#outbox.add(query, { id, key: halfMessage.key, body: JSON.parse(halfMessage.text) });
      return halfMessage !== null;
    });
  }

  /**
   * Removes a message by hand, so that it is never sent.
   *
   * @returns `false` if the message was already released or discarded
   */
  discard(id: string): Promise<boolean> {
    return this.#outbox.database.transaction(async (query) => (await this.#table.deleteReturning(query, id)) !== null);
  }

  /**
   * Starts settling, in the background, the messages of processes that died. It asks the database whether each local
   * transaction committed, and prevents uncommitted transactions from ever committing. At least one process with this
   * `producer` must call it.
   *
   * @throws InvalidOptionError
   */
  check(options: CheckOptions = {}): Relay {
    checkOptionKeys('check', options, `${RELAY_KEYS} ${FAILURE_KEYS}`, this.#warner);
    const settings = (options.onError ?? options.log) ? options : { ...options, ...this.#reporting };
    const work = {
      send: (message: StoredMessage) => this.#check(message),
      finish: async () => {},
      fail: createFailureHandler(this.#table, settings),
    };
    return new Relay(this.#table, work, settings);
  }

  /** Releases the message if its transaction committed. Otherwise blocks the transaction and discards the message. */
  async #settle(halfMessage: MessageRef): Promise<void> {
    await ((await this.#fence.settle(operationOf(halfMessage.id)))
      ? this.#release(halfMessage)
      : this.discard(halfMessage.id));
  }

  /**
   * Settles a message without waiting for an open transaction, which would tie up a connection for as long as the
   * sender hangs.
   */
  async #check(halfMessage: MessageRef): Promise<void> {
    const mayBeOpen = this.#fence.database.dialect !== 'sqlite';
    if (mayBeOpen && (await tryEnterFence(this.#fence, operationOf(halfMessage.id), [])) === null) {
      const remedy = 'it is checked again later; if such transactions take long, raise checkAfterMs';
      throw new QuorateError('branch-busy', `the transaction of message ${halfMessage.id} is still open; ${remedy}`);
    }
    await this.#settle(halfMessage);
  }

  /**
   * Counts the messages that are neither released nor removed. If the age of the oldest message stays above
   * `checkAfterMs` for a long time, no process is running `check`.
   */
  status(): Promise<MessageCount> {
    return this.#table.count();
  }

  /**
   * Lists messages whose checks failed and will be retried, the next due first. Fix the cause, or call `submit` or
   * `discard`. `branch-busy` means that the transaction is still open.
   */
  failing(options: { readonly limit?: number } = {}): Promise<readonly FailingMessage[]> {
    return this.#table.failing(options);
  }
}
