/** Loads the state of an event-sourced aggregate by replaying a key's events on top of its latest snapshot. */
import { isQuorateError } from '../../../core/errors.ts';
import type { StandardSchema } from '../../../core/standard-schema.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import { afterCommit } from '../../../engines/sql/statements.ts';
import type { InTransaction, StreamInfo } from '../engine.ts';
import type { Log } from '../log.ts';
import { toPosition, type Position } from '../position.ts';
import { readKey } from '../read.ts';
import type { StreamRecord } from '../record.ts';
import { checkedInitial, checkEvolved } from './checks.ts';
import type { History, Snapshot, Snapshots } from './snapshots.ts';

/** The header with the id of the command that caused an event. */
export const COMMAND_ID = 'command-id';

/** How many command ids are remembered per key. */
const MAX_COMMANDS = 1000;

const EMPTY: History = { version: 0, last: '', commands: [], stored: 0 };

/** A key's state and history, freshly read from the stream. */
export interface LoadedKey<State> extends History {
  readonly state: State;
  /** `null` in a transaction, if the last event has no offset yet. */
  readonly position: Position | null;
  /** `undefined` if the state cannot be copied. */
  readonly snapshot: Snapshot | undefined;
}

interface Reducer<State, Event> {
  readonly initial: () => State;
  readonly evolve: (state: State, event: Event) => State;
}

/**
 * Computes the states of keys from snapshots and events. In a key's `History`, `last` identifies its last record, and
 * `stored` is the version last sent to the snapshot store.
 */
export class Histories<State, Event> {
  readonly #log: Log;
  readonly #schema: StandardSchema | undefined;
  readonly #snapshots: Snapshots;
  readonly #reducer: Reducer<State, Event>;

  /** @throws InvalidOptionError */
  constructor(log: Log, schema: StandardSchema | undefined, snapshots: Snapshots, reducer: Reducer<State, Event>) {
    this.#log = log;
    this.#schema = schema;
    this.#snapshots = snapshots;
    this.#reducer = {
      initial: checkedInitial(log, reducer.initial),
      evolve: reducer.evolve,
    };
  }

  /**
   * Loads a key's current state. Inside a transaction it skips the snapshot store, which might need a second
   * connection.
   */
  async read(key: string, options: InTransaction): Promise<LoadedKey<State>> {
    const snapshots = this.#snapshots;
    const { query, signal } = options;
    try {
      const base = query === undefined ? await snapshots.get(key, signal) : snapshots.peek(key);
      const fromSnapshot = await this.#replay(key, base, options);
      const read = fromSnapshot ?? (await this.#replay(key, undefined, options))!;
      const position = read.version === 0 ? await this.#readStartPosition(key, options) : read.position;
      // The snapshot's last event is missing from the stream. If the stream's id is unchanged, records were lost;
      // otherwise the stream was recreated. Report this only outside a transaction, since a transaction may simply not
      // see the newest events.
      if (fromSnapshot === undefined && query === undefined && base!.isTentative !== true) {
        if (base!.last.startsWith(recordRefOf(position!, { id: '' }))) snapshots.reportLoss(key, base!);
        else snapshots.warnOfNewStream();
      }
      const snapshot =
        read.version === base?.version && fromSnapshot !== undefined ? base : snapshots.take(read, read.state);
      return {
        ...read,
        position,
        snapshot: snapshot && read.version > 0 ? this.#saveSnapshot(key, snapshot, query) : snapshot,
      };
    } catch (error) {
      if (isQuorateError(error, 'erased')) snapshots.deleteInBackground(key);
      throw error;
    }
  }

  /**
   * Saves a snapshot. A snapshot from a transaction is cached immediately: after a rollback, the next read does not
   * find its last event and ignores it. The snapshot store receives it only after the commit.
   */
  #saveSnapshot(key: string, source: Snapshot, query: DriverQuery | undefined): Snapshot {
    const snapshots = this.#snapshots;
    const snapshot = { ...source, isTentative: query !== undefined };
    if (query === undefined) return snapshots.save(key, snapshot);
    if (!this.#log.link.mayReuseIds) snapshots.cache(key, snapshot);
    afterCommit(query, () => {
      if ((snapshots.peek(key)?.stored ?? 0) <= snapshot.stored) snapshots.save(key, snapshot);
    });
    return snapshot;
  }

  /** Returns a defensive copy of the state for user code, if the state can be copied. */
  copyState({ state, snapshot }: LoadedKey<State>): State {
    return snapshot === undefined ? state : (snapshot.state.copy() as State);
  }

  fold(state: State, events: readonly Event[]): State {
    const { evolve } = this.#reducer;
    return events.reduce((state, event) => checkEvolved(evolve(state, event)), state);
  }

  /** Caches the state after a command, so that the next call need not read the command's events. */
  cacheAfterAppend(
    key: string,
    { snapshot: before }: LoadedKey<State>,
    { state, version, position }: { readonly state: State; readonly version: number; readonly position: Position },
    record: Pick<StreamRecord, 'id'>,
    commandId: string | undefined,
  ): void {
    if (before === undefined) return;
    const commands = [...before.commands];
    recordCommand(commands, commandId, before.version);
    const snapshot = this.#snapshots.take({ ...before, version, commands, last: recordRefOf(position, record) }, state);
    if (snapshot !== undefined) this.#snapshots.save(key, snapshot);
  }

  /** Returns the events that an earlier command caused. */
  async readCommandEvents(
    key: string,
    [id, versionBefore]: History['commands'][number],
    options: InTransaction,
  ): Promise<Event[]> {
    const events: Event[] = [];
    for await (const batch of this.#batches(key, versionBefore, options))
      for (const { headers, data } of batch) {
        if (headers[COMMAND_ID] !== id) return events;
        events.push(data);
      }
    return events;
  }

  /**
   * Replays the events after `base`, and rereads its last event to verify it. Returns `undefined` if that event is
   * missing, which means that the stream was deleted or the server lost records.
   */
  async #replay(
    key: string,
    base: Snapshot | undefined,
    options: InTransaction,
  ): Promise<Omit<LoadedKey<State>, 'snapshot'> | undefined> {
    const { initial, evolve } = this.#reducer;
    const { version, commands: baseCommands, stored: storedVersion } = base ?? EMPTY;
    const commands = [...baseCommands];
    let state = base === undefined ? initial() : (base.state.copy() as State);
    let last: StreamRecord<Event> | undefined;
    for await (const batch of this.#batches(key, Math.max(0, version - 1), options))
      for (const record of batch) {
        if (base === undefined || last !== undefined) {
          state = checkEvolved(evolve(state, record.data));
          recordCommand(commands, record.headers[COMMAND_ID], record.version! - 1);
        } else if (recordRefOf(record.position, record) !== base.last) return undefined;
        last = record;
      }
    if (last === undefined) return base === undefined ? { ...EMPTY, state, position: null } : undefined;
    const position = last.offset < 0 ? null : last.position;
    return {
      state,
      position,
      commands,
      stored: storedVersion,
      version: last.version!,
      last: recordRefOf(last.position, last),
    };
  }

  #batches(key: string, afterVersion: number, options: InTransaction): AsyncIterable<readonly StreamRecord<Event>[]> {
    const batches = readKey(this.#log, { schema: this.#schema }, { key, afterVersion }, options.signal, options.query);
    return batches as AsyncIterable<readonly StreamRecord<Event>[]>;
  }

  /** Returns the position for a key without events: the partition's start, which every reader has reached. */
  #readStartPosition(key: string, { signal, query }: InTransaction): Promise<Position> {
    const log = this.#log;
    const start = async (info: StreamInfo): Promise<Position> =>
      toPosition(info, new Map([[log.partitionOf(info, key), 0]]));
    return query === undefined ? log.call(signal, start) : log.useInTransaction(query, start);
  }
}

/** Identifies a record by the stream's id, taken from a position, and the record's own id. */
function recordRefOf(position: Position, { id }: Pick<StreamRecord, 'id'>): string {
  return position.slice(0, position.indexOf(':') + 1) + id;
}

/** Adds an event's command id to the list of recent commands. */
function recordCommand(commands: History['commands'][number][], id: string | undefined, versionBefore: number): void {
  if (id === undefined || commands.at(-1)?.[0] === id) return;
  if (commands.push([id, versionBefore]) > MAX_COMMANDS) commands.shift();
}
