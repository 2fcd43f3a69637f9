import type { Clock } from '../../../core/clock.ts';
import { stringifyStored } from '../../../core/codec/stored-json.ts';
import { restoresDates, type Definition } from './definition.ts';
import { checksumOf, redefine, REMEMBER_MS, type Redefinition } from './plan.ts';
import type { ScheduleRecord } from './record.ts';

/**
 * How long a challenger waits for another process to confirm that the stored definition is still in use. Each process
 * polls at least eight times in this period.
 */
const DEFENSE_TIMEOUT_MS = 120_000;

/**
 * Restores this process's definition of a schedule once no running process uses the stored one, as after a rollback or
 * the end of a canary deployment.
 *
 * A process whose definition differs from the stored one challenges it, by setting `contestedAt` in the record. Any
 * process that still uses the stored definition defends it, by clearing that field. If none does so in time, the
 * challenger stores its own definition. While all processes agree, nothing is written.
 *
 * One exception: a definition that was stored after this process started, and has never been defended, is kept. It may
 * come from a one-off script.
 */
export class DefinitionContest {
  readonly #name: string;
  readonly #definition: Definition;
  readonly #checksum: number;
  readonly #clock: Clock;
  /**
   * The checksum of the definition that may be replaced: either the one stored when this process started, or one that
   * has been defended since.
   */
  #replaceableChecksum: number | undefined;
  /**
   * The stored definition's checksum and `contestedAt`, as last read. If only `contestedAt` changes, the definition was
   * defended.
   */
  #lastChallenge: { readonly checksum: number; readonly contestedAt: number } | undefined;
  /** The `contestedAt` of the unanswered challenge, and the local time at which the wait began. */
  #pendingChallenge: { readonly contestedAt: number; readonly since: number } | undefined;

  constructor(name: string, definition: Definition, clock: Clock) {
    this.#name = name;
    this.#definition = definition;
    this.#checksum = checksumOf(definition);
    this.#clock = clock;
  }

  /** Remembers the first record that this process reads. */
  begin({ definition }: ScheduleRecord): void {
    this.#replaceableChecksum ??= checksumOf(definition);
  }

  /** Whether this process is waiting for the stored definition to be defended. */
  get isOpen(): boolean {
    return this.#pendingChallenge !== undefined;
  }

  /**
   * Restarts the wait. Call it after a failure, since the outage may also have kept other processes from responding.
   */
  reset(): void {
    this.#pendingChallenge = undefined;
  }

  /** Decides how to update a record that was just read. @throws as {@link redefine} */
  step(record: ScheduleRecord, now: number): Redefinition {
    const { contestedAt, ...uncontested } = record;
    const { definition, defended, replaced } = record;
    const storedChecksum = checksumOf(definition);
    const pendingChallenge = this.#pendingChallenge;
    this.reset();
    if (storedChecksum === this.#checksum) {
      const isCurrent = contestedAt === undefined && !restoresDates(this.#definition, definition);
      return isCurrent ? {} : { record: { ...uncontested, definition: this.#definition } };
    }
    if (definition.runBy === 'workers' || definition.version > this.#definition.version) return {};
    // Stored format: without a matching `defended`, nothing shows that the writer answers challenges, so wait a day.
    if (defended !== storedChecksum && now - (replaced.at(-1)?.[1] ?? record.since) < REMEMBER_MS) return {};
    if (this.#lastChallenge?.checksum === storedChecksum && this.#lastChallenge.contestedAt !== contestedAt)
      this.#replaceableChecksum = storedChecksum;
    this.#lastChallenge = contestedAt === undefined ? undefined : { checksum: storedChecksum, contestedAt };
    if (contestedAt === undefined) return { record: { ...record, contestedAt: now } };
    if (this.#replaceableChecksum !== storedChecksum) return {};
    this.#pendingChallenge =
      pendingChallenge?.contestedAt === contestedAt ? pendingChallenge : { contestedAt, since: this.#clock.now() };
    if (this.#clock.now() - this.#pendingChallenge.since < DEFENSE_TIMEOUT_MS) return {};
    return redefine(this.#name, stringifyStored(record), this.#definition, now, storedChecksum);
  }
}
