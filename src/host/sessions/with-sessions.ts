/**
 * The server's side of client sessions: a wrapper around a state machine that applies each session command once, and
 * answers a retry from its cached result.
 */
import { checkBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { INTERNALS } from '../../core/copies.ts';
import { assertInvariant } from '../../core/invariant.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { processWarner } from '../../core/report.ts';
import { checkStateMachine } from '../driver/check-methods.ts';
import { RESULT_NOT_STORED, skipApplied } from '../log/on-disk.ts';
import {
  concatChunks,
  restoreWhole,
  takeSnapshot,
  wrapperOf,
  type Chunks,
  type WrapperInternals,
} from '../log/snapshot-contract.ts';
import {
  applyTo,
  runCheckCommand,
  requireResults,
  type AnyStateMachine,
  type CommittedCommand,
  type StateMachine,
} from '../log/state-machine.ts';
import type { SessionAnswer, SessionRefusal } from './answer.ts';
import { NO_RESULT, CachedResult } from './cached-result.ts';
import { CommandOrder, outOfOrderError } from './command-order.ts';
import { IdleTime } from './idle-time.ts';
import type { SessionLimits } from './limits.ts';
import { isWorthRepeating } from './retrying-call.ts';
import { FIRST_RULES, NEWEST_RULES, requireKnownRules } from './rules.ts';
import {
  encodeSessionCommand,
  parseSessionCommand,
  type OrderedCommand,
  type SessionCommand,
} from './session-command.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { encodeTable, readTable } from './table-codec.ts';
import { acknowledge, SessionTable, type SessionState } from './table.ts';

/** Options of {@link withSessions}. */
export interface WithSessionsOptions {
  /**
   * Turns results into bytes and back, so that they can be remembered. Use the same codec on all members, and do not
   * change it while results are stored.
   *
   * @defaultValue MessagePack: numbers, strings, bytes, arrays and plain objects, without a schema
   */
  readonly resultCodec?: Codec;
}

/** The status of a {@link SessionMachine}. */
export interface SessionMachineStatus {
  /** How many sessions are open. */
  readonly sessions: number;
  /** How many results are stored, in all sessions together. */
  readonly results: number;
  /** The log's time, derived from the timestamps of its commands, in milliseconds since the Unix epoch. */
  readonly logTimeMs: number;
  /** The version of the log's session rules, currently 2; absent for version 1. */
  readonly rules?: number;
  /** The limits in force at this point of the log. */
  readonly limits: SessionLimits;
}

/** A state machine that applies the commands of sessions once. Made by {@link withSessions}. */
export interface SessionMachine<Result = unknown> extends StateMachine<SessionAnswer<Result>> {
  /**
   * Returns the first command of a new log. It selects the newest rules, and includes the first command of the wrapped
   * state machine.
   */
  firstCommand(): Uint8Array;
  /** Returns the number of sessions and cached results, and the limits. O(sessions). */
  status(): SessionMachineStatus;
}

/**
 * Wraps a state machine so that each command of a session is applied at most once, however often it is in the log.
 * Duplicates are answered with the stored result. Together with clients that retry until they get an answer
 * ({@link openSession}), this gives exactly-once semantics as long as the session lives. From Ongaro, "Consensus:
 * Bridging Theory and Practice", section 6.3, and section 8 of the Raft paper.
 *
 * The state machine sees its own commands only, as they were proposed, at their index, and in the same batches. The
 * sessions are part of the state: in snapshots they come before the state machine's own bytes. All input is validated:
 * anything that is not a valid session command is answered with `refused`.
 *
 * Use it from the log's first command on. You do not need it if applying any command twice is harmless.
 * Either all members use it, or none. If the state machine has `apply` alone, the node keeps its whole log.
 *
 * After a restart, the stored results are rebuilt from the snapshot and the log. So a state machine on disk must
 * supply the original result of a command that is skipped; see `DiskStateMachine.resultOf`.
 *
 * The wrapper adds O(1) time to each command, and encodes each result once. It keeps a result in memory until the
 * client acknowledges the answer; see {@link SessionLimits}.
 *
 * All members must expire a session at the same log index, so time advances only with commands, and by at most a
 * sixteenth of the timeout per command. Opening a session counts as a command: a job that runs once a day and never
 * calls `close()` leaves about 17 sessions open.
 *
 * A command takes 13 to 15 more bytes in the log. A session takes 0.4 kB of memory, and a cached result 0.25 kB plus
 * its size.
 */
export function withSessions<Result>(
  stateMachine: AnyStateMachine<Result>,
  options: WithSessionsOptions = {},
): SessionMachine<Result> {
  checkStateMachine(stateMachine);
  const { resultCodec } = checkOptionKeys('withSessions', options, 'resultCodec');
  return new WrappedMachine(skipApplied(stateMachine), resultCodec ?? messagePackCodec(), {
    isSmall: (result) => resultCodec === undefined && isSmall(result),
    warnsOfMalformed: true,
  });
}

/** Internal hooks that make sessions cheaper for this package's own state machines. */
export interface SessionTraits<Result> {
  /** The offset of the session command in an entry's bytes; at or past the end if the entry has none. Default: 0. */
  readonly commandOffset?: (data: Uint8Array) => number;
  /** Whether a result is immutable, and takes at most {@link SMALL_BYTES} in MessagePack. */
  readonly isSmall: (result: Result) => boolean;
  /**
   * Returns a cheap lower bound of a result's encoded size. If set, a result that is too large to cache is still
   * returned to the attempt that produced it.
   */
  readonly minResultBytes?: ((result: Result, maxBytes: number) => number) | undefined;
  /** Whether to warn of an entry that is skipped because it is not a command of a session. */
  readonly warnsOfMalformed?: boolean;
}

/** The maximum encoded size of a result that counts as small: the size of `{ value: number }`. */
const SMALL_BYTES = 16;

/**
 * Whether a result is a small, immutable primitive that can be cached without encoding. See
 * {@link SessionTraits.isSmall}.
 */
export function isSmall(value: unknown): boolean {
  return Number.isFinite(value) || typeof value === 'boolean' || value === null;
}

/** The deduplication decisions for a batch, made before it is applied. They must not depend on the batch boundaries. */
interface Batch<Result> {
  /**
   * One item per log entry: either the final answer, or the index in `commands` of the command that will produce it.
   */
  readonly decisions: (SessionAnswer<Result> | number)[];
  readonly commands: CommittedCommand[];
  /** The cache entry for each of `commands`; `null` for a plain command. */
  readonly cached: (CachedResult | null)[];
}

const NOT_APPLIED_WARNING =
  'a command in the log is not a command of a session, so it is not applied; propose through openSession or plainCommand, and use withSessions from the first entry of a log';

/** A fork's answer to a command that is ahead of its predecessor. It had no effect, and must not enter the log. */
export const OUT_OF_ORDER: SessionAnswer<never> = { type: 'refused', code: 'overloaded' };

const DONE: SessionAnswer<never> = { type: 'done' };

/** The answer to commands that return nothing, as most do. */
const VOID_ANSWER = { type: 'result', result: undefined as never } as const;

function toResultAnswer<Result>(result: Result): SessionAnswer<Result> {
  return result === undefined ? VOID_ANSWER : { type: 'result', result };
}

/** The state machine that {@link withSessions} returns. */
export class WrappedMachine<Result> implements SessionMachine<Result> {
  readonly #machine: AnyStateMachine<Result>;
  readonly #codec: Codec;
  readonly #commandOffset: (data: Uint8Array) => number;
  readonly #isSmall: (result: Result) => boolean;
  readonly #minResultBytes: SessionTraits<Result>['minResultBytes'];
  readonly #warnsOfMalformed: boolean;
  readonly #idleTime = new IdleTime();
  readonly #order = new CommandOrder();
  #warner = processWarner;
  #table = new SessionTable();
  #isFork = false;
  /** Delegates to the wrapped state machine, if that has this method. */
  declare readonly restoredFromBackup?: NonNullable<StateMachine['restoredFromBackup']>;

  constructor(machine: AnyStateMachine<Result>, codec: Codec, traits: SessionTraits<Result>) {
    this.#machine = machine;
    this.#codec = codec;
    this.#commandOffset = traits.commandOffset ?? (() => 0);
    this.#isSmall = traits.isSmall;
    this.#minResultBytes = traits.minResultBytes;
    this.#warnsOfMalformed = traits.warnsOfMalformed ?? false;
    if (machine.restoredFromBackup !== undefined) this.restoredFromBackup = machine.restoredFromBackup.bind(machine);
    const internals: WrapperInternals = {
      inner: machine,
      attach: (node, warner) => {
        this.#warner = warner;
        this.#idleTime.propose = (command) => node.propose(command);
        node.on('leader', () => this.proposalsLost());
        wrapperOf(machine)?.attach(node, warner);
      },
    };
    Object.defineProperty(this, INTERNALS, { value: internals });
  }

  /**
   * Whether commands may be applied while a snapshot is read. The session table is copy-on-write, so this depends only
   * on the inner state machine.
   */
  get snapshotIsFrozen(): boolean {
    return this.#machine.snapshotIsFrozen === true;
  }

  apply(
    commands: readonly CommittedCommand[],
  ): readonly SessionAnswer<Result>[] | Promise<readonly SessionAnswer<Result>[]> {
    const batch: Batch<Result> = { decisions: [], commands: [], cached: [] };
    for (const command of commands) batch.decisions.push(this.#decide(batch, command));
    if (batch.commands.length === 0) return this.#answers(batch, []);
    const results = applyTo(this.#machine, batch.commands);
    if (results instanceof Promise) return results.then((settled) => this.#answers(batch, settled));
    return this.#answers(batch, results);
  }

  /**
   * Wraps another state machine with a copy of the session table. Given the same commands, both make the same
   * decisions, except that the fork answers {@link OUT_OF_ORDER}: its commands are not in the log yet.
   */
  fork(machine: StateMachine<Result>): WrappedMachine<Result> {
    const fork = new WrappedMachine(machine, this.#codec, { isSmall: this.#isSmall });
    fork.#table = this.#table.fork();
    fork.#isFork = true;
    return fork;
  }

  /** The cached answer to a command that was already applied; otherwise `null`. Has no side effects. */
  cachedAnswerFor(command: SessionCommand | null): SessionAnswer<Result> | null {
    if (command?.type !== 'command') return null;
    const cached = this.#table.find(command.session)?.results.get(command.sequence);
    return cached === undefined ? null : this.#decodeAnswer(cached.bytes);
  }

  checkCommand(data: Uint8Array): void {
    const command = parseSessionCommand(data, this.#commandOffset(data));
    if (command?.type === 'rules') requireKnownRules(command.rules); // unknown rules would stop all members
    if (command?.type === 'open') this.#idleTime.proposing(command.id);
    // A retry only fetches the cached result. A check that depends on the state might reject it by now.
    if (command?.type === 'command' && this.#table.find(command.session)?.results.get(command.sequence)) return;
    const payload = command !== null && 'payload' in command ? command.payload : null;
    this.admitChecked([command], () => void (payload !== null && runCheckCommand(this.#machine, payload)));
  }

  /** Whether a command may enter the log now, in which case the caller must propose it. See {@link CommandOrder}. */
  #admit(command: SessionCommand | null): boolean {
    return command?.type !== 'command' || this.#order.admit(command, this.#table);
  }

  /**
   * Admits the commands of one entry, and then checks them. A command that is rejected for good stays admitted, since
   * its successors must not wait for it. The commands of a rejected batch are sent again, one by one.
   *
   * @throws QuorateError with code `overloaded` if a command is ahead of its predecessor; any error of `check`
   */
  admitChecked(commands: readonly (SessionCommand | null)[], check: () => void): void {
    try {
      if (!commands.every((command) => this.#admit(command))) throw outOfOrderError();
      check();
    } catch (error) {
      if (commands.length > 1 || isWorthRepeating(error))
        for (const command of commands) if (command?.type === 'command') this.#order.retract(command);
      throw error;
    }
  }

  /** Forgets the order of proposals that may never be applied, as after a change of leader. */
  proposalsLost(): void {
    this.#order.forget();
  }

  firstCommand(): Uint8Array {
    const payload = this.#machine.firstCommand?.() ?? null;
    if (payload !== null) checkBytes('what firstCommand returned', payload);
    return encodeSessionCommand({ type: 'rules', rules: NEWEST_RULES, payload });
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return this.#withTable(takeSnapshot(this.#machine));
  }

  #withTable(chunks: Chunks): AsyncIterable<Uint8Array> {
    return concatChunks(encodeTable(this.#table), chunks);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new SnapshotReader(chunks);
    const table = await readTable(reader);
    await restoreWhole(this.#machine, reader.rest());
    this.#table = table;
    this.#idleTime.restored(table);
  }

  /** The numbers of the open sessions, least recently used first. */
  *sessionNumbers(): Generator<number> {
    for (const { number } of this.#table.sessions()) yield number;
  }

  status(): SessionMachineStatus {
    const { size, time, rules, limits } = this.#table;
    let results = 0;
    for (const session of this.#table.sessions()) results += session.results.size;
    const status = { sessions: size, results, logTimeMs: time.nowMs, limits: { ...limits } };
    return rules === FIRST_RULES ? status : { ...status, rules };
  }

  #decide(batch: Batch<Result>, { index, data }: CommittedCommand): SessionAnswer<Result> | number {
    const table = this.#table;
    const command = parseSessionCommand(data, this.#commandOffset(data));
    switch (command?.type) {
      case 'command':
        if (this.#isFork && !this.#admit(command)) return OUT_OF_ORDER;
        return this.#deduplicate(batch, index, command);
      case 'plain':
        return addToBatch(batch, { index, data: command.payload }, null);
      case 'open': {
        const session = table.open(command.stampMs, command.id, index);
        if (session !== null) this.#idleTime.opened(table, session, command.stampMs);
        return openedAnswer(table, session);
      }
      case 'keepAlive': {
        const session = table.touch(command.stampMs, command.session);
        if (session === undefined) return refused('session-expired');
        acknowledge(session, command.lowest);
        return DONE;
      }
      case 'close':
        table.close(command.stampMs, command.session);
        return DONE;
      case 'limits':
        table.setLimits(command.limits);
        return DONE;
      case 'rules':
        if (command.rules > table.rules + 1) return refused('malformed');
        requireKnownRules(command.rules);
        table.upgradeRules(command.rules);
        return command.payload === null ? DONE : addToBatch(batch, { index, data: command.payload }, null);
      case undefined:
        if (this.#warnsOfMalformed) this.#warner.warnOnce('malformed', NOT_APPLIED_WARNING);
        return refused('malformed');
    }
  }

  /** Decides whether a command of a session is applied, answered from memory, or refused. */
  #deduplicate(batch: Batch<Result>, index: number, command: OrderedCommand): SessionAnswer<Result> | number {
    const { sequence } = command;
    const session = this.#table.touch(command.stampMs, command.session);
    if (session === undefined) return refused('session-expired');
    const { lowest, results } = session;
    acknowledge(session, command.lowest);
    assertInvariant(session.lowest >= lowest, 'the acknowledged sequence number of a session never falls');
    if (sequence < session.lowest) return refused('already-answered');
    const cached = results.get(sequence);
    if (cached !== undefined && cached.batchIndex >= 0) {
      assertInvariant(batch.cached[cached.batchIndex] === cached, 'a command without a result is in the current batch');
      return cached.batchIndex; // a duplicate within this batch
    }
    if (cached !== undefined) return this.#decodeAnswer(cached.bytes);
    const { maxOutstanding, maxResultBytes } = this.#table.limits;
    if (sequence - session.lowest >= maxOutstanding) return refused('overloaded');
    const applying = new CachedResult(sequence, index, maxResultBytes, batch.commands.length);
    const { size } = results;
    results.set(sequence, applying);
    assertInvariant(results.size === size + 1, 'a command of a session is applied once');
    return addToBatch(batch, { index, data: command.payload }, applying);
  }

  #answers({ decisions, commands, cached }: Batch<Result>, results: readonly Result[]): SessionAnswer<Result>[] {
    requireResults(results, commands);
    const answers = results.map((result, position) => this.#cacheResult(cached[position]!, result));
    return decisions.map((decision) => (typeof decision === 'number' ? answers[decision]! : decision));
  }

  /** Caches a result, and returns the answer. */
  #cacheResult(cached: CachedResult | null, result: Result): SessionAnswer<Result> {
    if (cached === null) return toResultAnswer(result);
    assertInvariant(cached.batchIndex >= 0, 'the result of a command is stored once');
    if (result === RESULT_NOT_STORED) {
      cached.setBytes(null);
      return refused('result-not-kept');
    }
    const { maxResultBytes } = cached;
    if (result !== undefined && maxResultBytes >= SMALL_BYTES && this.#isSmall(result)) {
      cached.setValue(result);
      return toResultAnswer(result);
    }
    const minBytes = this.#minResultBytes?.(result, maxResultBytes);
    const bytes = (minBytes ?? 0) > maxResultBytes ? null : this.#encode(result, maxResultBytes);
    cached.setBytes(bytes);
    return bytes === null && minBytes === undefined ? refused('result-not-kept') : toResultAnswer(result);
  }

  /**
   * Returns `null` if the result is too large or cannot be encoded. Never throws: a result may depend on client input,
   * which must not crash the node.
   */
  #encode(result: Result, maxResultBytes: number): Uint8Array | null {
    if (result === undefined) return NO_RESULT;
    try {
      const bytes = this.#codec.encode(result);
      return bytes.length > maxResultBytes ? null : bytes;
    } catch {
      return null;
    }
  }

  /** The answer to a command that was applied before. */
  #decodeAnswer(bytes: Uint8Array | null): SessionAnswer<Result> {
    if (bytes === null) return refused('result-not-kept');
    if (bytes === NO_RESULT) return VOID_ANSWER;
    try {
      return { type: 'result', result: this.#codec.decode(bytes.slice()) as Result };
    } catch {
      return refused('result-not-kept'); // The bytes were encoded with a different `resultCodec`.
    }
  }
}

function addToBatch<Result>(batch: Batch<Result>, command: CommittedCommand, cached: CachedResult | null): number {
  batch.cached.push(cached);
  return batch.commands.push(command) - 1;
}

function openedAnswer({ rules, limits }: SessionTable, session: SessionState | null): SessionAnswer<never> {
  // The session table is full.
  if (session === null) return { type: 'refused', code: 'overloaded', reason: 'too-many-sessions' };
  const { number, lowest, results } = session;
  const answer = { type: 'opened', session: number, used: lowest > 1 || results.size > 0, limits } as const;
  return rules === FIRST_RULES ? answer : { ...answer, rules };
}

function refused(code: SessionRefusal): SessionAnswer<never> {
  return { type: 'refused', code };
}
