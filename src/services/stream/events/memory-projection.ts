import { checkSync } from '../../../core/callback-results.ts';
import { ClosedError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { type Report, type ReportOptions, type Warner } from '../../../core/report.ts';
import type { StandardSchema } from '../../../core/standard-schema.ts';
import { checkSignal, unlessAborted, withAnySignal } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { outsideTrace } from '../../../host/requests/traced.ts';
import { Cursor, type PartitionPage } from '../cursor.ts';
import { withWaitOptions, type GroupWaitOptions } from '../groups/group.ts';
import type { From, Log, OpenedStream } from '../log.ts';
import { checkPosition, positionPrefix, type Offsets, type Position } from '../position.ts';
import { checkRounding, parseRecord, toRecord, type StreamRecord } from '../record.ts';
import type { Stream, StreamParts } from '../stream.ts';
import { checkEvolved, partsOf, warnIfTrimmed } from './checks.ts';

/**
 * Options of {@link openMemoryProjection}. If you omit `onError` and `log`, errors go to the `onError` or `log` of
 * `Streams`.
 */
export interface MemoryProjectionOptions<State, Event> extends CallOptions, ReportOptions {
  /** Returns the state before the first event. */
  readonly initial: () => State;
  /**
   * Returns the state after an event. The function may change `state` and return it. Events are in order for each key,
   * but not across keys.
   */
  readonly evolve: (state: State, event: Event, record: StreamRecord<Event>) => State;
}

/**
 * Computes a state in this process from all records of a stream, and follows the stream, even through outages. Resolves
 * once the state includes all records that existed when the call began. Keeps the process alive until it is closed.
 *
 * If the stream is deleted later, the projection reports the error and stops, and `state` throws that error.
 *
 * @throws InvalidOptionError; what `evolve` or the schema throws
 */
export async function openMemoryProjection<State, Written, Event>(
  stream: Stream<Written, Event>,
  options: MemoryProjectionOptions<State, NoInfer<Event>>,
): Promise<MemoryProjection<State>> {
  const parts = partsOf(stream);
  const { log } = parts.appender;
  checkOptionKeys('openMemoryProjection', options, 'initial evolve signal onError log');
  const [opened, start] = await log.link.call(checkSignal(options.signal), (signal) =>
    log.use(signal, async (opened) => [opened, await log.resolveOffsets(opened.info, 'start', signal)] as const),
  );
  warnIfTrimmed(log, start, options);
  const projection = new MemoryProjection(parts, opened, start, options as MemoryProjectionOptions<State, unknown>);
  try {
    await projection.untilCaughtUp({ signal: options.signal });
    return projection;
  } catch (error) {
    await projection.close();
    throw error;
  }
}

/**
 * An in-memory state that is computed from a stream's records, and updated as new records arrive. It never skips a
 * record: if a record cannot be applied, the projection reports the error and stops, and all its calls throw that
 * error.
 */
export class MemoryProjection<State> implements AsyncDisposable {
  readonly #log: Log;
  readonly #warner: Warner;
  readonly #opened: OpenedStream;
  readonly #schema: StandardSchema | undefined;
  readonly #evolve: MemoryProjectionOptions<State, unknown>['evolve'];
  /** The next offset to apply in each partition. All earlier records are in the state. */
  readonly #offsets: Map<number, number>;
  /** Aborts when the projection stops, with the reason. */
  readonly #stopped = new AbortController();
  readonly #following: Promise<void>;
  #state: State;
  #failure: { readonly error: unknown } | undefined;
  /** Resolves after the next page is applied. */
  #pageApplied = Promise.withResolvers<void>();

  /** @internal */
  constructor(
    parts: StreamParts,
    opened: OpenedStream,
    start: Offsets,
    options: MemoryProjectionOptions<State, unknown>,
  ) {
    const { log } = parts.appender;
    const reporter = log.link.reporter.inherit(options);
    this.#warner = reporter;
    const errorContext = `a projection of the stream ${log.name} has trouble`;
    this.#log = log;
    this.#opened = opened;
    this.#schema = parts.schema;
    this.#evolve = options.evolve;
    this.#offsets = new Map(start);
    this.#state = checkSync('initial', options.initial());
    const unregister = log.link.adopt(this);
    this.#following = outsideTrace(() =>
      this.#follow(reporter.failures(errorContext), log.link.engineFailures(errorContext, reporter)),
    ).finally(unregister);
  }

  /**
   * The state after the records that this process has read so far. Do not change it.
   *
   * @throws the error that stopped the projection, if there is one; `close` does not cause an error here
   */
  get state(): State {
    if (this.#failure !== undefined) throw this.#failure.error;
    return this.#state;
  }

  /**
   * Waits until the projection has applied the records up to a position, and returns the state. Use it to read your own
   * write.
   *
   * @throws TimeoutError if the wait takes longer than `timeoutMs`
   */
  async waitFor(position: Position, options: GroupWaitOptions = {}): Promise<State> {
    return this.#waitUntil('waitFor', checkPosition('position', position), options, this.#log.link.timeoutMs);
  }

  /**
   * Waits until the projection has applied all records that the stream has now, and returns the state.
   *
   * @throws TimeoutError if the wait takes longer than `timeoutMs`
   */
  async untilCaughtUp(options: GroupWaitOptions = {}): Promise<State> {
    return this.#waitUntil('untilCaughtUp', 'end', options, Infinity);
  }

  /** Stops following. Closing twice is harmless. */
  close(): Promise<void> {
    this.#stopped.abort(new ClosedError('the projection'));
    return this.#following;
  }

  /** The same as {@link MemoryProjection.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(report: Report, reportEngine: Report): Promise<void> {
    const { signal } = this.#stopped;
    const cursor = new Cursor(this.#log, this.#opened, this.#offsets, reportEngine);
    try {
      for (;;) await this.#apply(await cursor.next(signal));
    } catch (error) {
      if (signal.aborted) return;
      this.#failure = { error };
      this.#stopped.abort(error);
      report(error);
    } finally {
      cursor.close();
    }
  }

  /** Applies all records of a page synchronously, so that no reader sees a partly applied page. */
  async #apply({ partition, records: stored, next }: PartitionPage): Promise<void> {
    const [schema, evolve] = [this.#schema, this.#evolve];
    const prefix = positionPrefix(this.#opened.info, partition);
    const plain = stored.map((record) => toRecord(record, partition, prefix));
    for (const record of plain) checkRounding(record, this.#log.name, this.#warner);
    const records =
      schema === undefined ? plain : await Promise.all(plain.map((record) => parseRecord(schema, record)));
    for (const record of records) this.#state = checkEvolved(evolve(this.#state, record.data, record));
    this.#offsets.set(partition, next);
    this.#pageApplied.resolve();
    this.#pageApplied = Promise.withResolvers<void>();
  }

  #waitUntil(call: string, target: From, options: GroupWaitOptions, defaultTimeoutMs: number): Promise<State> {
    const [log, opened] = [this.#log, this.#opened];
    const wait = async (signal: AbortSignal): Promise<State> => {
      signal.throwIfAborted();
      const offsets = await log.link.call(signal, (signal) => log.resolveOffsets(opened.info, target, signal));
      const isBehind = ([partition, offset]: [number, number]): boolean => this.#offsets.get(partition)! < offset;
      // Wake the reader now, instead of waiting for its next poll.
      for (const [partition] of [...offsets].filter(isBehind)) opened.tail.appended(partition);
      while ([...offsets].some(isBehind)) await unlessAborted(this.#pageApplied.promise, signal);
      return this.state;
    };
    return withWaitOptions(log, { call, options, defaultTimeoutMs, subject: 'a projection' }, (waitSignal) =>
      withAnySignal([waitSignal, this.#stopped.signal], wait),
    );
  }
}
