import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { asOneCall } from '../../../core/outcome.ts';
import { reasonOf } from '../../../core/reason.ts';
import { checkSignal, exponentialMs, sleep, withAnySignal, withTimeout } from '../../../core/waiting/index.ts';
import { hashKey128 } from '../../../hashing/key.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { signalOf } from '../../coordination/waits.ts';
import { countBetween } from '../count.ts';
import { MAX_NAME_LENGTH, MAX_PAGE_BYTES, MAX_RECORDS } from '../engine.ts';
import type { Bounds, GroupEngine, StoredGroup, StoredRecord, StreamEngine, StreamInfo } from '../engine.ts';
import { groupInUse } from '../errors.ts';
import { checkFrom, type From, type Log } from '../log.ts';
import { checkPosition, type Offsets, type Position } from '../position.ts';
import type { Format } from '../record.ts';
import type { StreamParts } from '../stream.ts';
import { bytesWithoutStack, toDeadLetter, type DeadLetter } from './dead-letters.ts';
import { stuckRecordsOf } from './failure-tracker.ts';
import type { PositionTable } from './position-table.ts';
import { correctedStatus, hasReached, type GroupRef } from './progress.ts';

/** The progress of a consumer group. */
export interface GroupStatus {
  readonly stream: string;
  readonly group: string;
  readonly isPaused: boolean;
  /** The ids of the group's consumers. */
  readonly members: readonly string[];
  /** The total lag of all partitions. */
  readonly lag: number;
  /** The number of dead letters of the group. */
  readonly dead: number;
  readonly partitions: readonly {
    readonly partition: number;
    /** The offset at which the group continues; `null` if it has no position yet. */
    readonly offset: number | null;
    readonly end: number;
    /** How many records the group is behind. Erased records and other gaps between offsets may count. */
    readonly lag: number;
    readonly owner: string | null;
    /** Whether retention has removed records that the group has not handled. */
    readonly isTrimmed: boolean;
  }[];
  /** The records that keep failing, at most one for each partition. Absent if there are none. */
  readonly stuck?: readonly StuckRecord[];
}

/**
 * A record that has failed at least three times over 30 seconds or more, or that keeps crashing its consumers. Long
 * strings are truncated.
 */
export interface StuckRecord {
  readonly partition: number;
  readonly offset: number;
  readonly id: string;
  readonly key: string | null;
  /** How many attempts have failed. This and `error` are updated at most every ten seconds. */
  readonly attempts: number;
  /** When the first attempt failed, in milliseconds since the Unix epoch. */
  readonly since: number;
  /** Why the last attempt failed. */
  readonly error: string;
  /** Whether an operator may move the record to the dead letters. A projection skips no records. */
  readonly canSkip: boolean;
}

/** Options of calls that wait for a group. */
export interface GroupWaitOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds.
   *
   * @defaultValue `Infinity` for `untilCaughtUp` and `untilReady`; `waitFor` uses the option `timeoutMs` of `Streams`
   */
  readonly timeoutMs?: number;
}

/** Options of {@link Group.deadLetters}. */
export interface DeadLettersOptions extends CallOptions {
  /**
   * How many of the oldest dead letters to return, up to 1,000. The result is also limited to about 1 MiB.
   *
   * @defaultValue 100
   */
  readonly limit?: number;
}

/** The minimum and maximum interval for polling a group's position, in milliseconds. */
const [MIN_POLL_MS, MAX_POLL_MS] = [8, 256];

/** Validates the name of a consumer group. @throws InvalidOptionError */
export function checkGroupName(name: string): string {
  if (typeof name === 'string' && /^[\w-]{1,48}$/.test(name)) return name;
  throw new InvalidOptionError('group', name, '1 to 48 letters, digits, _ and -');
}

/**
 * Inspects and controls a consumer group from any process, without joining it. Made by `Stream.group`.
 *
 * Lag and the size of a stream are computed from offsets, so erased records and other gaps count too.
 */
export class Group<Data = unknown> {
  readonly name: string;
  readonly #log: Log;
  readonly #deadLog: Log;
  readonly #format: Format;
  readonly #groups: GroupEngine;
  readonly #ref: GroupRef;

  /** @internal */
  constructor(parts: StreamParts, name: string, table?: PositionTable) {
    this.name = name;
    this.#log = parts.appender.log;
    this.#format = parts.format;
    this.#deadLog = parts.deadLetterAppender(name).log;
    this.#groups = this.#log.link.engine.groups;
    this.#ref = { log: this.#log, group: name, table };
  }

  /** Returns the group's members, its lag and its number of dead letters. */
  async status(options?: CallOptions): Promise<GroupStatus> {
    const callerSignal = signalOf('status', options, this.#log.link.reporter);
    if (await this.#log.isMissing(callerSignal)) return statusWithoutStream(this.#log.name, this.name);
    const [info, stored, bounds] = await this.#log.call(callerSignal, async (info, signal) => [
      info,
      await this.#groups.get(info, this.name, { signal }),
      await this.#log.link.engine.bounds(info, { signal }),
    ]);
    const dead = (await findDeadRange(this.#deadLog, this.name, callerSignal))?.count ?? 0;
    const applied = await correctedStatus(this.#ref, stored, callerSignal);
    return groupStatus(this.#log.link.engine, info, { group: this.name, dead, ...applied }, bounds);
  }

  /**
   * Waits until the group has finished all records that the stream has now. A dead letter counts as finished.
   *
   * @throws TimeoutError if the wait takes longer than `timeoutMs`
   */
  async untilCaughtUp(options: GroupWaitOptions = {}): Promise<void> {
    return this.#waitUntil('untilCaughtUp', 'end', options, Infinity);
  }

  /**
   * Waits until the group has finished the records up to a position. Use it to read your own write.
   *
   * @throws TimeoutError if the wait takes longer than `timeoutMs`
   */
  async waitFor(position: Position, options: GroupWaitOptions = {}): Promise<void> {
    return this.#waitUntil('waitFor', checkPosition('position', position), options, this.#log.link.timeoutMs);
  }

  /**
   * Pauses the group: its consumers in all processes finish the records that they have begun, and take no more. Does
   * not wait for them.
   */
  async pause(options?: CallOptions): Promise<void> {
    await this.#call('pause', options, (info, signal) => this.#groups.setPaused(info, this.name, true, { signal }));
  }

  /** Resumes a paused group, so that its consumers take records again. */
  async resume(options?: CallOptions): Promise<void> {
    await this.#call('resume', options, (info, signal) => this.#groups.setPaused(info, this.name, false, { signal }));
  }

  /**
   * Moves the group's offsets backward or forward, even while the group runs. If `to` is a position, only the
   * partitions in that position move.
   */
  async seek(to: From, options?: CallOptions): Promise<void> {
    checkFrom('to', to);
    const offsets = await this.#call('seek', options, (info, signal) =>
      this.#log.resolveStartOffsets(info, to, signal),
    );
    const id = this.#log.link.newId();
    await this.#call('seek', options, (info, signal) => this.#groups.seek(info, this.name, offsets, { id, signal }));
  }

  /**
   * Returns the group's oldest dead letters: records that the group stopped retrying. `replayDead` of a consumer
   * handles them again.
   */
  async deadLetters(options: DeadLettersOptions = {}): Promise<readonly DeadLetter<Data>[]> {
    const { limit = 100 } = checkOptionKeys('deadLetters', options, 'limit signal', this.#log.link.reporter);
    checkNumber('limit', limit, { min: 1, max: MAX_RECORDS });
    const dead = await findDeadRange(this.#deadLog, this.name, options.signal);
    if (dead === undefined || dead.count === 0) return [];
    const { engine } = this.#deadLog.link;
    const letters: StoredRecord[] = [];
    // Read in a loop, because a page may be short. Kafka, for example, returns only the records that it has fetched so
    // far.
    for (let from = dead.from, bytes = 0; from < dead.until && letters.length < limit && bytes <= MAX_PAGE_BYTES;) {
      const page = await this.#deadLog.call(options.signal, (info, signal) => engine.read(info, 0, from, { signal }));
      letters.push(...page.records);
      bytes = page.records.reduce((sum, record) => sum + bytesWithoutStack(record), bytes);
      from = page.next > from ? page.next : dead.until;
    }
    return letters.slice(0, limit).map((letter) => toDeadLetter(letter, this.#format)) as DeadLetter<Data>[];
  }

  /** Deletes the group's dead letters, and returns their number. */
  async dropDead(options?: CallOptions): Promise<number> {
    const callerSignal = signalOf('dropDead', options, this.#log.link.reporter);
    const dead = await findDeadRange(this.#deadLog, this.name, callerSignal);
    if (dead === undefined || dead.count === 0) return 0;
    await asOneCall(callerSignal, async (write) => {
      await this.#deadLog.call(callerSignal, (info, signal) =>
        write(this.#groups.seek(info, this.name, new Map([[0, dead.until]]), { signal })),
      );
      await trimDeadLetters(this.#deadLog, dead.until, callerSignal);
    });
    return dead.count;
  }

  /**
   * Deletes the group and its dead letters. Positions stored in your own `database` remain: delete them together with
   * the handler's data.
   *
   * @throws QuorateError with code `conflict` if the group still has consumers
   */
  async delete(options?: CallOptions): Promise<void> {
    const callerSignal = signalOf('delete', options, this.#log.link.reporter);
    if (await this.#log.isMissing(callerSignal)) return;
    await this.requireUnused(callerSignal);
    await asOneCall(callerSignal, async (write) => {
      if ((await findDeadRange(this.#deadLog, this.name, callerSignal)) !== undefined) {
        await this.#deadLog.call(callerSignal, async (info, signal) => {
          await write(this.#groups.remove(info, this.name, { signal }));
          await this.#deadLog.link.engine.delete(info, { signal });
        });
        this.#deadLog.forget();
      }
      await this.#log.call(callerSignal, (info, signal) => this.#groups.remove(info, this.name, { signal }));
    });
  }

  /** Throws if the group has members. @internal */
  requireUnused(callerSignal: AbortSignal | undefined): Promise<void> {
    return this.#log.call(callerSignal, async (info, signal) => {
      if ((await this.#groups.get(info, this.name, { signal })).members.length > 0) throw groupInUse(info, this.name);
    });
  }

  #call<Result>(
    call: string,
    options: CallOptions | undefined,
    request: (info: StreamInfo, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.#log.call(signalOf(call, options, this.#log.link.reporter), request);
  }

  #waitUntil(call: string, target: From, options: GroupWaitOptions, defaultTimeoutMs: number): Promise<void> {
    const log = this.#log;
    return withWaitOptions(
      log,
      { call, options, defaultTimeoutMs, subject: `the group ${this.name}` },
      async (callerSignal) => {
        if (target === 'end')
          await pollUntilFound(log, callerSignal, async (signal) => ((await log.isMissing(signal)) ? undefined : true));
        const offsets = await log.call(callerSignal, (info, signal) => log.resolveOffsets(info, target, signal));
        await waitForOffsets(this.#ref, offsets, callerSignal);
      },
    );
  }
}

/** The status of a group whose stream does not exist. */
function statusWithoutStream(stream: string, group: string): GroupStatus {
  const partitions = [{ partition: 0, offset: null, end: 0, lag: 0, owner: null, isTrimmed: false }];
  return { stream, group, isPaused: false, members: [], lag: 0, dead: 0, partitions };
}

/** Computes a group's status from its stored offsets and the bounds of the partitions. */
export function groupStatus(
  engine: StreamEngine,
  info: StreamInfo,
  { group, dead, isPaused, members, partitions: stored, notes = [] }: StoredGroup & Pick<GroupStatus, 'group' | 'dead'>,
  bounds: readonly Bounds[],
): GroupStatus {
  const partitions = stored.map(({ offset, owner }, partition) => {
    const { start, end } = bounds[partition]!;
    const lag = countBetween(engine, info, partition, offset ?? start, end);
    const isTrimmed = countBetween(engine, info, partition, offset ?? start, start) > 0;
    return { partition, offset, end, lag, owner, isTrimmed };
  });
  const lag = partitions.reduce((sum, partition) => sum + partition.lag, 0);
  const stuck = stuckRecordsOf({ partitions, notes });
  return { stream: info.name, group, isPaused, members, lag, dead, partitions, ...(stuck.length > 0 && { stuck }) };
}

/**
 * Runs `action` with the timeout and signal from the wait's options.
 *
 * @throws TimeoutError if the wait takes longer than `timeoutMs`; InvalidOptionError
 */
export function withWaitOptions<Result>(
  log: Log,
  wait: {
    readonly call: string;
    readonly options: GroupWaitOptions;
    readonly defaultTimeoutMs: number;
    readonly subject: string;
  },
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { call, options, defaultTimeoutMs, subject } = wait;
  const { timeoutMs = defaultTimeoutMs } = checkOptionKeys(call, options, 'timeoutMs signal', log.link.reporter);
  checkNumber('timeoutMs', timeoutMs, { min: 0, max: Infinity, integer: false });
  const what = `the wait for ${subject} of the stream ${log.name}`;
  const signal = checkSignal(options.signal);
  return withTimeout({ clock: log.link.clock, timeoutMs, signal, what, outcome: 'failed' }, action);
}

/**
 * Polls with backoff until `check` returns a value. All waiters in a process poll at the same times, so that they share
 * requests.
 */
export function pollUntilFound<Found>(
  log: Log,
  callerSignal: AbortSignal,
  check: (signal: AbortSignal) => Promise<Found | undefined>,
): Promise<Found> {
  const { clock, closed } = log.link;
  return withAnySignal([callerSignal, closed], async (signal) => {
    for (let polls = 0; ; polls++) {
      const found = await check(signal);
      if (found !== undefined) return found;
      const everyMs = exponentialMs(MIN_POLL_MS, polls, MAX_POLL_MS);
      await sleep(clock, everyMs - (clock.now() % everyMs), signal);
    }
  });
}

/** Waits until a group has committed at least `offsets`. */
export async function waitForOffsets(ref: GroupRef, offsets: Offsets, callerSignal: AbortSignal): Promise<void> {
  await pollUntilFound(ref.log, callerSignal, async (signal) =>
    (await hasReached(ref, offsets, signal)) ? true : undefined,
  );
}

/** The name of a group's dead-letter stream. It is unambiguous because group names contain no dot. */
export function deadLetterStreamName(stream: string, group: string): string {
  const name = `${stream}.${group}.dead`;
  return name.length <= MAX_NAME_LENGTH ? name : `${stream.slice(0, 160)}-${hashKey128(stream)}.${group}.dead`;
}

/** The dead letters that were neither replayed nor dropped. */
type DeadRange = Readonly<Record<'from' | 'until' | 'count', number>>;

/**
 * Returns the range of a group's dead letters, or `undefined` if the dead-letter stream does not exist. Never creates
 * the stream.
 */
export async function findDeadRange(
  dead: Log,
  group: string,
  callerSignal: AbortSignal | undefined,
): Promise<DeadRange | undefined> {
  const { engine } = dead.link;
  if ((await dead.link.call(callerSignal, (signal) => dead.readStoredInfo(signal))) === undefined) return undefined;
  return dead.call(callerSignal, (info, signal) => readDeadRange(engine, info, group, signal));
}

/**
 * Deletes the dead letters that were replayed or dropped. The group's offset is not enough to hide them, since Kafka
 * forgets it after a week. An engine that does not administer its streams may lack the permission, and then only warns.
 */
export async function trimDeadLetters(dead: Log, until: number, callerSignal: AbortSignal | undefined): Promise<void> {
  const { engine, reporter } = dead.link;
  try {
    await dead.call(callerSignal, (info, signal) => engine.trim(info, 0, until, { signal }));
  } catch (error) {
    if (engine.caps.administers || callerSignal?.aborted === true) throw error;
    const risk = `finished dead letters stay in ${dead.name}, and return if ${engine.name} forgets the group's offset`;
    reporter.warnOnce('unsafe-setting', risk, () => `${risk}; allow deleting its records: ${reasonOf(error)}`);
  }
}

/** Reads the offset range of a group's outstanding dead letters. @param info - the dead-letter stream */
export async function readDeadRange(
  engine: StreamEngine,
  info: StreamInfo,
  group: string,
  signal: AbortSignal,
): Promise<DeadRange> {
  const { offset } = (await engine.groups.get(info, group, { signal })).partitions[0]!;
  const { start, end } = (await engine.bounds(info, { signal }))[0]!;
  const from = Math.max(start, offset ?? 0);
  return { from, until: end, count: countBetween(engine, info, 0, from, end) };
}

/** The ids of a group's outstanding dead letters that pass a filter. */
export async function findLetterIds(
  dead: Log,
  group: string,
  filter: (letterId: string) => boolean,
  callerSignal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  const range = (await findDeadRange(dead, group, callerSignal)) ?? { from: 0, until: 0 };
  for (let { from } = range; from < range.until;) {
    const page = await dead.call(callerSignal, (info, signal) => dead.read(info, 0, from, signal));
    for (const { id } of page.records) if (filter(id)) ids.add(id);
    from = page.next > from ? page.next : range.until;
  }
  return ids;
}
