import { parseStored } from '../../../core/codec/stored-json.ts';
import { rememberData } from '../../../core/copy-data.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import type { StandardSchema } from '../../../core/standard-schema.ts';
import { backOffMs, checkSignal, KeyedMutex, sleep, withTimeout } from '../../../core/waiting/index.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { signalOf } from '../../coordination/waits.ts';
import { requireQuery } from '../../engine-client/query.ts';
import { checkLabel } from '../../engine-client/strings.ts';
import type { AppendResult } from '../appender.ts';
import { DEDUPE_WINDOW_MS, type InTransaction } from '../engine.ts';
import type { Log } from '../log.ts';
import type { Position } from '../position.ts';
import { queryOf } from '../read.ts';
import { checkHeaders, parseData, toNewRecord } from '../record.ts';
import type { Stream } from '../stream.ts';
import { partsOf } from './checks.ts';
import { COMMAND_ID, Histories, type LoadedKey } from './histories.ts';
import { Snapshots, type SnapshotOptions } from './snapshots.ts';

/**
 * Options of {@link Aggregate}.
 *
 * @typeParam Written - the events as they are appended
 * @typeParam Event - the events as parsed by the stream's schema
 */
export interface AggregateOptions<State, Command, Written, Event = Written> {
  /** Returns the initial state of a key. Must return a new object each time. */
  readonly initial: () => State;
  /**
   * Returns the events that a command causes: one, several, or `[]`. Throw to refuse the command. The function runs
   * again after a conflict, so it must have no side effects.
   */
  readonly decide: [Written] extends [unknown] // always true; makes TypeScript use the stream's type, and keep literals such as `type: 'paid'`
    ? (command: Command, state: State) => Written | readonly Written[] | PromiseLike<Written | readonly Written[]>
    : never;
  /**
   * Returns the state after an event. The function may change `state` and return it, and must depend only on its
   * arguments.
   */
  readonly evolve: (state: State, event: Event) => State;
  /** How many times a command is tried when it conflicts with writes of other processes to its key. @defaultValue 20 */
  readonly maxAttempts?: number;
  /** The approximate memory limit for cached snapshots of recently used keys, in bytes. @defaultValue 16 MiB */
  readonly cacheBytes?: number;
  /**
   * Stores snapshots, so that a new process need not read all events of a key.
   *
   * @defaultValue none: snapshots are kept only in the memory of this process
   */
  readonly snapshots?: SnapshotOptions | undefined;
}

/** Options of {@link Aggregate.execute}. */
export interface ExecuteOptions extends CallOptions {
  /**
   * An idempotency key of up to 255 bytes. The command is skipped if this id is among the last 1,000 command ids of the
   * aggregate's key.
   *
   * @defaultValue none
   */
  readonly id?: string | undefined;
  /**
   * Runs the command only if the key has this version, which is 0 for a new key. Otherwise the call throws `conflict`,
   * with the `actualVersion`.
   * A retry with a known `id` succeeds at any version.
   *
   * @defaultValue any version
   */
  readonly expected?: number | undefined;
  /** Headers for each event of the command. @defaultValue none */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** The current state of one key of an aggregate. */
export interface AggregateState<State, PositionType = Position> {
  /** A copy of the state, which you may change. */
  readonly state: State;
  /** The number of events of the key. */
  readonly version: number;
  /**
   * The position after the key's last event, for `waitFor` of a projection. It fits in a header or a cookie. `null` if
   * the command ran with the option `query`, or if `load` with `query` found an event that has no offset yet.
   */
  readonly position: PositionType;
}

/** The result of a command. */
export interface CommandResult<State, Event, PositionType = Position> extends AggregateState<State, PositionType> {
  /** The events that the command caused, as readers get them. */
  readonly events: readonly Event[];
  /**
   * Whether the command's `id` was already known. If so, `events` are those of the first execution, and `state` is the
   * current state.
   */
  readonly isRepeat: boolean;
}

/** One call of `execute`. */
interface ExecuteCall<Command> extends InTransaction {
  readonly key: string;
  readonly command: () => Command;
  readonly id: string | undefined;
  readonly expected: number | undefined;
  readonly headers: Readonly<Record<string, string>>;
}

/** The backoff after a conflict. */
const BACK_OFF = { backoffMs: 5, maxBackoffMs: 500 };

/**
 * Event sourcing on a versioned stream: the records of a key are the history of one order, one account or the like. Any
 * number of processes may run commands for a key. Each call reads the stream, so no call uses an outdated state.
 *
 * Commands for one key take turns within one `Aggregate` object, so make one for each process. Up to 10,000 commands
 * can wait for a key, each for up to the streams' `timeoutMs`. A command takes two requests.
 *
 * SQLite has one connection, so pass `query` to every call inside a transaction. Without it, `load` and `readKey` still
 * work until the transaction has used a stream with `query`. Other calls wait for the transaction, and cause the
 * warning `sqlite-blocked`.
 *
 * - A snapshot is only a cache. It is ignored if it is damaged, has another `schemaVersion`, or does not end with a
 *   record that the stream has, as after a deletion or a restore. Lost records, a deleted stream and failures of the
 *   store are reported, and fail no command.
 *
 * With `query`, `execute` sees earlier commands of that transaction, and uses no other connection. Its `position` is
 * `null`: call `load` after the commit to get one. It reads no stored snapshots, so the first call for a key in a
 * process reads all its events. If the transaction cannot see another writer's events (`REPEATABLE READ`), it throws
 * `conflict`: begin the transaction again.
 *
 * @typeParam Written - the events as they are appended
 * @typeParam Event - the events as parsed by the stream's schema
 */
export class Aggregate<State, Command, Written, Event = Written> {
  readonly #stream: Stream<Written, Event>;
  readonly #log: Log;
  readonly #schema: StandardSchema | undefined;
  readonly #decide: AggregateOptions<State, Command, Written, Event>['decide'];
  readonly #maxAttempts: number;
  readonly #snapshots: Snapshots;
  readonly #histories: Histories<State, Event>;
  readonly #keyQueues = new KeyedMutex<string>('commands for one key');

  /** @throws InvalidOptionError */
  constructor(
    stream: Stream<Written, Event>,
    options: AggregateOptions<State, Command, NoInfer<Written>, NoInfer<Event>>,
  ) {
    const { appender, schema } = partsOf(stream);
    checkOptionKeys('Aggregate', options, 'initial decide evolve maxAttempts cacheBytes snapshots');
    const { maxAttempts = 20, cacheBytes = 16 * 1024 ** 2 } = options;
    const { log } = appender;
    this.#stream = stream;
    this.#log = log;
    this.#schema = schema;
    this.#decide = options.decide;
    this.#maxAttempts = checkNumber('maxAttempts', maxAttempts, { min: 1 });
    this.#snapshots = new Snapshots(log, options.snapshots, cacheBytes, () => options.initial());
    this.#histories = new Histories(log, schema, this.#snapshots, options);
  }

  /**
   * Returns the state of a key as your own transaction on the stream's SQL database sees it, and uses no other
   * connection. Other engines ignore `query`.
   */
  load(
    key: string,
    options: CallOptions & { readonly query: DriverQuery },
  ): Promise<AggregateState<State, Position | null>>;
  /**
   * Returns the state of a key, including all events that were acknowledged before this call.
   *
   * @throws QuorateError with code `erased` if the key was erased; what `evolve` throws
   */
  load(key: string, options?: CallOptions): Promise<AggregateState<State>>;
  async load(key: string, options: InTransaction = {}): Promise<AggregateState<State, Position | null>> {
    checkOptionKeys('load', options, 'query signal', this.#log.link.reporter);
    const call = { signal: checkSignal(options.signal), query: queryOf(this.#log, options) };
    const { state, version, position } = await this.#histories.read(checkLabel('key', key), call);
    return { state, version, position };
  }

  /**
   * Runs a command inside your own database transaction. The stream must be stored in the same database. Roll back the
   * transaction if the call throws.
   */
  execute(
    key: string,
    command: Command,
    options: ExecuteOptions & { readonly query: DriverQuery },
  ): Promise<CommandResult<State, Event, null>>;
  /**
   * Runs `decide` for a command on the newest state, and appends its events atomically. After an error with the outcome
   * `unknown` the events may be stored: repeat the command with the same `id`.
   *
   * @throws whatever `decide` or `evolve` throws, and then nothing is written
   * @throws QuorateError with code `conflict` if the key does not have the `expected` version or all `maxAttempts`
   * attempts conflicted, `erased` if the key was erased, or any code that the stream's `append` throws
   */
  execute(key: string, command: Command, options?: ExecuteOptions): Promise<CommandResult<State, Event>>;
  async execute(
    key: string,
    command: Command,
    options: ExecuteOptions & { readonly query?: DriverQuery } = {},
  ): Promise<CommandResult<State, Event, Position | null>> {
    const {
      id,
      expected,
      headers: userHeaders = {},
    } = checkOptionKeys('execute', options, 'id expected headers query signal', this.#log.link.reporter);
    const headers = checkHeaders(userHeaders);
    if (COMMAND_ID in headers)
      throw new InvalidOptionError(`headers.${COMMAND_ID}`, headers[COMMAND_ID], 'left out; use the option id instead');
    const call = {
      key: checkLabel('key', key),
      command: rememberData(command),
      id,
      expected: expected === undefined ? undefined : checkNumber('expected', expected, { min: 0 }),
      signal: checkSignal(options.signal),
      headers: id === undefined ? headers : { ...headers, [COMMAND_ID]: checkLabel('id', id) },
    };
    if (!('query' in options)) {
      const { clock, timeoutMs } = this.#log.link;
      const what = `the earlier commands for the key ${JSON.stringify(key)}`;
      return this.#keyQueues.startWithin(key, { clock, timeoutMs, what, signal: call.signal }, () =>
        this.#execute(call),
      );
    }
    const { name, caps } = this.#log.link.engine;
    if (!caps.transactions)
      throw new QuorateError('not-supported', `${name} cannot append in your transaction; leave out query`);
    // Bypass the per-key queue: the running command may be waiting for a lock that this transaction holds.
    return { ...(await this.#execute({ ...call, query: requireQuery(options.query) })), position: null };
  }

  /**
   * Removes the events and the snapshots of a key, and refuses the key from now on. If the call throws, call it again.
   * Copies stay in projections, dead letters and backups.
   */
  async erase(key: string, options?: CallOptions): Promise<void> {
    const signal = signalOf('erase', options, this.#log.link.reporter);
    await this.#stream.erase(key, { signal });
    await this.#snapshots.delete(key, signal).catch((error: unknown) => {
      throw error === signal?.reason ? error : withUnknownOutcome(error);
    });
  }

  async #execute(call: ExecuteCall<Command>): Promise<CommandResult<State, Event, Position | null>> {
    const { key, id, expected, signal } = call;
    const { clock, random } = this.#log.link;
    const describeKey = (): string => `the key ${JSON.stringify(key)} of the stream ${this.#log.name}`;
    const conflict = (detail: string): QuorateError =>
      new QuorateError('conflict', `another writer changed ${describeKey()} ${detail}`);
    for (let attempt = 1, conflictedVersion = -1; ; attempt++) {
      const current = await this.#histories.read(key, call);
      if (call.query !== undefined && current.version === conflictedVersion)
        throw conflict('after your transaction began; roll it back, and begin again');
      const priorCommand = current.commands.find(([other]) => other === id);
      if (priorCommand !== undefined)
        return resultOf(current, await this.#histories.readCommandEvents(key, priorCommand, call), { isRepeat: true });
      if (expected !== undefined && expected !== current.version) {
        const message = `${describeKey()} has version ${current.version}, and ${expected} was expected; load it again`;
        throw Object.assign(new QuorateError('conflict', message), { actualVersion: current.version });
      }
      const result = await this.#attempt(call, current);
      if (result !== undefined) return result;
      if (attempt === this.#maxAttempts)
        throw conflict(`during ${attempt} attempts; send its commands to one process, or raise maxAttempts`);
      conflictedVersion = current.version;
      await sleep(clock, backOffMs(BACK_OFF, attempt, random), signal);
    }
  }

  /** Runs `decide` once and appends its events. Returns `undefined` after a conflict. */
  async #attempt(
    call: ExecuteCall<Command>,
    current: LoadedKey<State>,
  ): Promise<CommandResult<State, Event, Position | null> | undefined> {
    const { link } = this.#log;
    const decide = (): unknown => this.#decide(call.command(), this.#histories.copyState(current));
    const decided = await withTimeout({ clock: link.clock, signal: call.signal, what: 'decide' }, decide);
    if (decided === undefined || decided === null)
      throw new InvalidOptionError('the result of decide', decided, 'an event or a list of events, or [] for none');
    const list = (Array.isArray(decided) ? decided : [decided]) as readonly unknown[];
    const records = list.map((data) => toNewRecord({ data }, () => link.newId(), this.#stream.parts.format));
    if (records.length === 0) return resultOf(current, [], { isRepeat: false });
    const parseEvent = async ({ data }: { readonly data: string }): Promise<Event> =>
      (this.#schema ? await parseData(this.#schema, parseStored(data), 'an event') : parseStored(data)) as Event;
    // Parse twice, since `evolve` may mutate the events that it receives.
    const [events, eventsToFold] = [
      await Promise.all(records.map(parseEvent)),
      await Promise.all(records.map(parseEvent)),
    ];
    const state = this.#histories.fold(current.state, eventsToFold);
    const appended = await this.#append(call, records, current.version);
    if (appended === undefined) return undefined;
    const { position } = appended;
    const after = { state, position, version: current.version + records.length };
    if (position !== null)
      this.#histories.cacheAfterAppend(call.key, current, { ...after, position }, records.at(-1)!, call.id);
    return resultOf(after, events, { isRepeat: false });
  }

  /** Appends the events. Returns `undefined` after a conflict that is known to have written nothing. */
  async #append(
    { key, headers, query, signal }: ExecuteCall<Command>,
    records: readonly { readonly id: string; readonly data: string }[],
    expected: number,
  ): Promise<AppendResult<Position | null> | undefined> {
    const { clock, engine } = this.#log.link;
    const drafts = records.map(({ id, data }) => ({ id, key, headers, data: parseStored(data) as Written }));
    const mayBePassed = true; // appends for other keys may overtake this append while it is blocked
    const startedAt = clock.now();
    try {
      return await this.#stream.write(drafts, { expected, signal, ...(query && { query }) }, mayBePassed);
    } catch (error) {
      if (!isQuorateError(error, 'conflict') || error.outcome === 'unknown') throw error;
      // Without deduplication, or after its window, a retried append can conflict with its own first attempt. So the
      // events may have been written after all.
      if (!engine.caps.deduplicates || clock.now() - startedAt >= DEDUPE_WINDOW_MS) throw withUnknownOutcome(error);
      return undefined;
    }
  }
}

function resultOf<State, Event>(
  { state, version, position }: AggregateState<State, Position | null>,
  events: readonly Event[],
  { isRepeat }: { readonly isRepeat: boolean },
): CommandResult<State, Event, Position | null> {
  return { events, state, version, position, isRepeat };
}
