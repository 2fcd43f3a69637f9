import type { Database } from '../../../engines/sql/database.ts';
import { withinHandlerQuota } from '../../../engines/sql/handler-share.ts';
import type { DriverQuery, Query } from '../../../engines/sql/query.ts';
import { checkName, readTableOption } from '../../../engines/sql/table.ts';
import { trace } from '../../../host/requests/traced.ts';
import { BranchFence, type FencedOperation } from '../fence.ts';
import { traced } from './message.ts';

/** Identifies a message to an {@link Inbox}. Each name has at most 128 characters. */
export interface ReceivedMessage {
  /** The name of the consumer. Each consumer handles the message once. */
  readonly consumer: string;
  /** The id that the sender gave the message. It is the same in each delivery. */
  readonly id: string;
  /**
   * The `traceparent` that came with the message, for subscribers of the tracing channel `quorate:inbox`.
   *
   * @defaultValue none
   */
  readonly traceparent?: string | undefined;
}

/** What {@link Inbox.run} resolves with. */
export interface InboxAnswer<Result> {
  /** Whether the message was handled before. */
  readonly isRepeated: boolean;
  /** What the work returned when the message was handled, now or earlier. */
  readonly result: Result;
}

/** Options of an {@link Inbox}. */
export interface InboxOptions {
  /** The table of the messages that were handled. @defaultValue `'quorate_inbox'` */
  readonly table?: string;
}

/** Handles each message once, however often it arrives: a {@link BranchFence} for messages. */
export class Inbox {
  readonly #fence: BranchFence;

  /** @throws InvalidOptionError */
  constructor(database: Database, options: InboxOptions = {}) {
    const table = readTableOption('Inbox', options, 'quorate_inbox');
    this.#fence = new BranchFence(database, { table });
  }

  /** The statements that create the table, for your own migrations. */
  get schema(): readonly string[] {
    return this.#fence.schema;
  }

  /** Creates the inbox's table if it is missing. */
  createTable(): Promise<void> {
    return this.#fence.createTable();
  }

  /**
   * Handles a message in a transaction, unless the message was already handled. If `work` throws, the transaction rolls
   * back, and a later delivery of the message is handled.
   *
   * @param work - handles the message, using the function that it gets to run statements. Its result is stored as JSON,
   * with any dates and bigints, and returned again for duplicates of the message
   * @throws the same errors as {@link BranchFence.run}
   */
  async run<Result>(
    message: ReceivedMessage,
    work: (query: Query) => Result | Promise<Result>,
  ): Promise<InboxAnswer<Result>> {
    const operation = operationOf(message);
    const traceContext = { id: message.id, name: message.consumer, traceparent: message.traceparent };
    const { verdict, result } = await trace(traced.inbox, traceContext, () =>
      withinHandlerQuota(this.#fence.database, work, (tracked) => this.#fence.run(operation, tracked)),
    );
    return { isRepeated: verdict !== 'first', result: result as Result };
  }

  /**
   * Records, inside your own transaction, that a message is handled. Roll back if the work fails.
   *
   * @returns whether the message is new; if it is not, skip the work
   * @throws the same errors as {@link BranchFence.enter}
   */
  async enter(query: DriverQuery, message: ReceivedMessage): Promise<boolean> {
    return (await this.#fence.enter(query, operationOf(message))) === 'first';
  }

  /**
   * Forgets up to `limit` messages that were handled at least `olderThanMs` ago. Keep messages for longer than senders
   * may repeat them.
   *
   * @returns the number of deleted messages; call again while that number equals `limit`
   */
  clean(olderThanMs: number, limit?: number): Promise<number> {
    return this.#fence.clean(olderThanMs, limit);
  }
}

function operationOf(message: ReceivedMessage): FencedOperation {
  const { consumer, id } = message;
  return { transaction: checkName('id', id), branch: checkName('consumer', consumer), operation: 'handle' };
}
