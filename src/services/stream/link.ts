import type { Database } from '../../engines/sql/database.ts';
import { Link, type LinkOptions } from '../engine-client/link.ts';
import type { StreamEngine } from './engine.ts';
import type { LocalConsumer } from './groups/progress.ts';

/** The database of an app on a database server, and the schema prefix for its table names. */
export interface AppSchema {
  readonly database: Database;
  readonly qualifier: string;
}

/** A stream engine, with the state that all its streams share. */
export class StreamLink extends Link<StreamEngine> {
  /** The consumers of this process, which its `Group` objects can see. */
  readonly localConsumers = new Set<LocalConsumer>();
  /**
   * Whether the user has appended events with custom ids inside a transaction. After a rollback such an id may be reused
   * for a different event, so it cannot validate a cached snapshot.
   */
  mayReuseIds = false;
  /**
   * The tail of the queue that runs suspected records one at a time. All groups share the queue. Otherwise a crash
   * caused by one group's record could be blamed on another group's record.
   */
  lastSuspectAttempt: Promise<unknown> = Promise.resolve();
  appSchema: AppSchema | undefined;

  constructor(engine: StreamEngine, options: LinkOptions) {
    super('Streams', engine, options);
  }
}
