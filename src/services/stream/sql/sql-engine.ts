import type { Cancel } from '../../../core/clock.ts';
import { waitAtMost, Lifetime } from '../../../core/waiting/index.ts';
import { SqlSession } from '../../../engines/sql/session.ts';
import { afterCommit } from '../../../engines/sql/statements.ts';
import { TableAccess, type Connections } from '../../../engines/sql/table-access.ts';
import { WakeNotifier } from '../../../engines/sql/wake-notifier.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { storeSchemaOf } from '../../coordination/sql/tables.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import type * as Engine from '../engine.ts';
import { MAX_RECORDS } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import { positionSchemaOf } from '../groups/position-table.ts';
import { storeGroups } from '../groups/store-groups.ts';
import { appendInOneStatement } from './append-postgres.ts';
import { appendDirectly, appendPending } from './append.ts';
import { trackSession, readInOpenTransaction, withOffsets } from './borrowed-reads.ts';
import * as catalog from './catalog.ts';
import { LockedKeys } from './locked-keys.ts';
import { PendingRecordsError, LockedPartitions } from './partitions.ts';
import * as reads from './reads.ts';
import { beyondRetention, drop, findPartsToSweep, erase, trimmedTime, type DropRule } from './removal.ts';
import { partOf, partsOf, schemaOf, type StreamSession } from './tables.ts';
import { deduplicationWindowMs } from './trimmed-ids.ts';
import { unlessRowLocked } from './versions.ts';

/** How long `close` waits for the last wake-up notifications to be sent. */
const CLOSE_MS = 1000;

/**
 * How long the user's transaction waits for another connection to create its stream. The pool may have no other
 * connection.
 */
const SECOND_CONNECTION_MS = 1000;

type EngineResult<Method extends 'append' | 'bounds' | 'readKey'> = ReturnType<Engine.StreamEngine[Method]>;
type Signal = AbortSignal | undefined;

/**
 * The stream engine for SQL databases. Records appended in a user's transaction are pending, without offsets, until a
 * later read or write assigns them.
 */
export class SqlStreamEngine implements Engine.StreamEngine {
  readonly name: string;
  readonly caps: Engine.StreamCapabilities;
  readonly groups: Engine.GroupEngine;
  readonly access: TableAccess<StreamSession>;
  readonly #connections: Connections;
  readonly #ownStore: CoordinationStore | undefined;
  readonly #notifier: WakeNotifier;
  readonly #lockedKeys: LockedKeys;
  readonly #lifetime = new Lifetime('the engine');
  /** Whether the last read returned a full page with more to follow. PostgreSQL then uses a prepared statement. */
  #isCatchingUp = false;

  /** @param ownsStore - whether the store has its tables under the same prefix, and is closed with the engine */
  constructor(connections: Connections, prefix: string, store: CoordinationStore, ownsStore: boolean, pollMs?: number) {
    const { dialect } = connections.database;
    const wakes = connections.listen !== undefined;
    this.name = dialect;
    this.caps = {
      wakes,
      versions: true,
      transactions: true,
      deduplicates: true,
      administers: true,
      fillsOffsets: dialect !== 'postgres', // on PostgreSQL, a duplicate from a concurrent append leaves a gap
      bytes: true,
      reusesOffsets: true,
    };
    this.groups = storeGroups(store);
    this.access = new TableAccess<StreamSession>(connections, {
      what: 'streams',
      schema: [
        ...(ownsStore ? storeSchemaOf(dialect, prefix) : []),
        ...positionSchemaOf(dialect, `${prefix}_positions`),
        ...schemaOf(dialect, prefix),
      ],
      lastTable: `${prefix}_records`,
      sessionOf: (query, qualifier) => {
        trackSession(connections.database, query);
        return new SqlSession(dialect, prefix, query, qualifier);
      },
    });
    this.#connections = connections;
    this.#ownStore = ownsStore ? store : undefined;
    this.#lockedKeys = new LockedKeys(this.access);
    this.#notifier = new WakeNotifier(connections, prefix, pollMs);
  }

  async open(
    definition: Engine.StreamDefinition,
    { signal, query }: Engine.InTransaction = {},
  ): Promise<Engine.StreamInfo> {
    const { access } = this;
    const find = (session: StreamSession): Promise<Engine.StreamInfo | undefined> =>
      catalog.findAsDefined(session, definition);
    const open = (session: StreamSession): Promise<Engine.StreamInfo> => catalog.open(session, definition);
    if (query === undefined)
      return (
        (await readInOpenTransaction(access, signal, find)) ??
        (await access.read(signal, find)) ??
        access.transaction(signal, open)
      );
    return access.inUserTransaction(query, signal, async (session) => {
      const found = await find(session);
      if (found !== undefined) return found;
      if (!(await catalog.seesLaterCommits(session))) return open(session);
      // Prefer another connection, since a stream created in the user's transaction blocks all other users until the
      // commit. Errors are ignored here, because the fallback hits them again.
      let created: Engine.StreamInfo | undefined;
      const openingOutside = access.transaction(signal, open).then(
        (stream) => (created = stream),
        () => null,
      );
      await waitAtMost({ clock: access.database.clock, signal, timeoutMs: SECOND_CONNECTION_MS }, openingOutside);
      // The other connection may still create the stream. Use a different id here, so that `open` can detect whose row
      // was stored.
      return created ?? catalog.open(session, { ...definition, id: `${definition.id.slice(-63)}_` });
    });
  }

  list({ signal }: CallOptions = {}): Promise<readonly Engine.StreamInfo[]> {
    return this.access.read(signal, catalog.list);
  }

  async find(name: string, { signal }: CallOptions = {}): Promise<Engine.StreamInfo | undefined> {
    const find = (session: StreamSession): Promise<Engine.StreamInfo | undefined> => catalog.find(session, name);
    return (await readInOpenTransaction(this.access, signal, find)) ?? this.access.read(signal, find);
  }

  async append(
    stream: Engine.StreamInfo,
    appends: readonly Engine.Append[],
    { signal, query }: Engine.InTransaction = {},
  ): EngineResult<'append'> {
    if (query !== undefined) {
      const answers = await this.access.inUserTransaction(query, signal, (session) =>
        appendPending(session, stream, appends),
      );
      afterCommit(query, () => this.#notifier.wake(stream.id));
      return answers;
    }
    let answers =
      this.name === 'postgres'
        ? await unlessRowLocked(
            this.access.autocommit(signal, (session) => appendInOneStatement(session, stream, appends)),
          )
        : undefined;
    answers ??= await this.#appendDirectly(stream, appends, signal);
    this.#notifier.announce(stream.id);
    return answers;
  }

  /**
   * Appends in the engine's own transaction. An append whose key stays locked by an open transaction is refused, so
   * that it does not block the rest of the call. If later appends may overtake it (`mayBePassed`), its caller can wait
   * for the key and retry.
   */
  async #appendDirectly(
    stream: Engine.StreamInfo,
    appends: readonly Engine.Append[],
    signal: Signal,
  ): EngineResult<'append'> {
    const attempt = (blocked: ReadonlySet<Engine.Append>): EngineResult<'append'> =>
      this.#runWrite(stream, signal, (session) => appendDirectly(session, stream, appends, blocked));
    const answers = await unlessRowLocked(attempt(new Set()));
    if (answers !== undefined) return answers;
    const blocked = await this.#lockedKeys.findBlocked(stream, appends, signal);
    return (await attempt(blocked)).map((answer, index) =>
      'refused' in answer && blocked.has(appends[index]!) && appends[index]!.mayBePassed === true
        ? { ...answer, untilFree: (waitSignal) => this.#lockedKeys.untilFree(stream, appends[index]!, waitSignal) }
        : answer,
    );
  }

  read(
    stream: Engine.StreamInfo,
    partition: number,
    from: number,
    { signal }: CallOptions = {},
  ): Promise<Engine.RecordPage> {
    return this.#runRead(stream, signal, async (session, mayLag) => {
      const page = await reads.read(session, stream, { partition, from }, mayLag, this.#isCatchingUp);
      this.#isCatchingUp = page.records.length === MAX_RECORDS && page.next < page.end;
      return page;
    });
  }

  bounds(stream: Engine.StreamInfo, { signal }: CallOptions = {}): EngineResult<'bounds'> {
    return this.#runRead(stream, signal, (session, mayLag) => reads.bounds(session, stream, partsOf(stream), mayLag));
  }

  offsetAt(stream: Engine.StreamInfo, partition: number, time: number, { signal }: CallOptions = {}): Promise<number> {
    return this.#runRead(stream, signal, (session, mayLag) =>
      reads.offsetAt(session, stream, { partition, time }, mayLag),
    );
  }

  trimmedTime(stream: Engine.StreamInfo, partition: number, options?: CallOptions): Promise<number | null> {
    return this.access.read(options?.signal, (session) => trimmedTime(session, partOf(stream, partition)));
  }

  deduplicationWindowMs(stream: Engine.StreamInfo, options?: CallOptions): Promise<number> {
    return this.access.read(options?.signal, (session) => deduplicationWindowMs(session, stream));
  }

  async readKey(
    stream: Engine.StreamInfo,
    keyQuery: Parameters<Engine.StreamEngine['readKey']>[1],
    { signal, query }: Engine.InTransaction = {},
  ): EngineResult<'readKey'> {
    const readInTransaction = async (session: StreamSession): EngineResult<'readKey'> =>
      reads.readKey(session, await catalog.requireStream(session, stream), keyQuery, { inUserTransaction: true });
    if (query !== undefined) return this.access.inUserTransaction(query, signal, readInTransaction);
    const page = await readInOpenTransaction(this.access, signal, async (session) => {
      const { records, version } = await readInTransaction(session);
      return { records: await withOffsets(session, partOf(stream, keyQuery.partition), records), version };
    });
    return (
      page ??
      this.#runRead(stream, signal, (session) => reads.readKey(session, stream, keyQuery, { inUserTransaction: false }))
    );
  }

  erase(stream: Engine.StreamInfo, partition: number, key: string, { signal }: CallOptions = {}): Promise<void> {
    return this.#runWrite(stream, signal, (session) => erase(session, stream, partOf(stream, partition), key));
  }

  async trim(
    stream: Engine.StreamInfo,
    partition: number,
    before: number,
    { signal }: CallOptions = {},
  ): Promise<void> {
    while (await this.#dropRecords(stream, partOf(stream, partition), signal, ({ offset }) => offset < before));
  }

  async sweep(info: Engine.StreamInfo, { signal }: CallOptions = {}): Promise<boolean> {
    const stream = await this.access.read(signal, (session) => catalog.find(session, info.name));
    if (stream?.id !== info.id) throw streamDeleted(info);
    if (stream.versioned) return false;
    let hasMore = false;
    for (const part of await this.access.read(signal, (session) => findPartsToSweep(session, stream)))
      hasMore = (await this.#dropRecords(stream, part, signal, beyondRetention(stream))) || hasMore;
    return hasMore;
  }

  async delete(stream: Engine.StreamInfo, { signal }: CallOptions = {}): Promise<void> {
    await this.access.transaction(signal, (session) => catalog.markDeleted(session, stream));
    this.#notifier.announce(stream.id);
    while (await this.access.transaction(signal, catalog.purge, 'unknown'));
  }

  watch(stream: Engine.StreamInfo, wake: (partition: number | null) => void): Cancel {
    return !this.#lifetime.isClosed ? this.#notifier.watch(stream.id, () => wake(null)) : () => {};
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    const { database, close } = this.#connections;
    this.access.close();
    await this.#ownStore?.close();
    await waitAtMost({ clock: database.clock, timeoutMs: CLOSE_MS }, this.#notifier.close());
    await close?.();
  }

  #dropRecords(stream: Engine.StreamInfo, part: string, signal: Signal, rule: DropRule): Promise<boolean> {
    return this.#runWrite(stream, signal, (session) => drop(session, stream, part, rule));
  }

  /**
   * Runs a read. Records committed before the call get their offsets first; records committed during it may wait for
   * the next read.
   */
  #runRead<Result>(
    stream: Engine.StreamInfo,
    signal: Signal,
    work: (session: StreamSession, mayLag: boolean) => Promise<Result>,
  ): Promise<Result> {
    return this.#withOffsetsAssigned(stream, signal, (isRetry) =>
      this.access.read(signal, (session) => work(session, isRetry)),
    );
  }

  #runWrite<Result>(
    stream: Engine.StreamInfo,
    signal: Signal,
    work: (session: StreamSession) => Promise<Result>,
  ): Promise<Result> {
    return this.#withOffsetsAssigned(stream, signal, () => this.access.transaction(signal, work));
  }

  /** Runs `attempt`. If it hits pending records, assigns their offsets in short transactions and retries. */
  async #withOffsetsAssigned<Result>(
    stream: Engine.StreamInfo,
    signal: Signal,
    attempt: (isRetry: boolean) => Promise<Result>,
  ): Promise<Result> {
    for (let isRetry = false; ; isRetry = true) {
      try {
        return await attempt(isRetry);
      } catch (error) {
        if (!(error instanceof PendingRecordsError)) throw error;
        const assignBatch = async (session: StreamSession): Promise<boolean> => {
          const locked = await LockedPartitions.acquire(session, stream, error.parts);
          const hasMore = await locked.assignOffsets();
          await locked.save();
          return hasMore;
        };
        while (await this.access.transaction(signal, assignBatch));
      }
    }
  }
}
