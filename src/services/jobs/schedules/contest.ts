import type { Clock } from '../../../base/core/clock.js';
import type { Definition } from './definition.js';
import { checksumOf, redefine, REMEMBER_MS, type Redefinition } from './plan.js';
import type { ScheduleRecord } from './record.js';

/** How long the definers of the stored definition have to answer. They read it at least eight times meanwhile. */
const ANSWER_MS = 120_000;

/**
 * Brings a schedule back to the definition of the running code, after a rollback or the end of a canary. A definer
 * with another definition marks the record as contested, and a definer of the stored one removes the mark. If the mark
 * stays, the first one stores its own. Definers that agree write nothing. A change whose definer never answered,
 * such as that of a script, is followed by the definers that were running then.
 */
export class Contest {
  readonly #name: string;
  readonly #own: Definition;
  readonly #checksum: number;
  readonly #clock: Clock;
  /** The definition that may be replaced: the one stored when this definer began, or one whose definers have answered. */
  #rival: number | undefined;
  #asked: { readonly stored: number; readonly mark: number } | undefined;
  #seen: { readonly mark: number; readonly at: number } | undefined;

  constructor(name: string, own: Definition, clock: Clock) {
    this.#name = name;
    this.#own = own;
    this.#checksum = checksumOf(own);
    this.#clock = clock;
  }

  /** Notes the first record that this definer reads. */
  begin({ definition }: ScheduleRecord): void {
    this.#rival ??= checksumOf(definition);
  }

  /** Whether this definer waits for an answer. */
  get isOpen(): boolean {
    return this.#seen !== undefined;
  }

  /** Restarts the wait. Call it after a failure, since the others may have been unable to answer too. */
  reset(): void {
    this.#seen = undefined;
  }

  /** What to store in place of a record that was just read. @throws as {@link redefine} */
  step(record: ScheduleRecord, now: number): Redefinition {
    const { contestedAt: mark, ...uncontested } = record;
    const { definition, defended, replaced } = record;
    const stored = checksumOf(definition);
    const seen = this.#seen;
    this.reset();
    if (stored === this.#checksum) return mark === undefined ? {} : { record: uncontested };
    if (definition.runBy === 'workers' || definition.version > this.#own.version) return {};
    // Compatibility: definers of 0.3.0 do not answer, so what they have stored stays for a day.
    if (defended !== stored && now - (replaced.at(-1)?.[1] ?? record.since) < REMEMBER_MS) return {};
    if (this.#asked?.stored === stored && this.#asked.mark !== mark) this.#rival = stored;
    this.#asked = mark === undefined ? undefined : { stored, mark };
    if (mark === undefined) return { record: { ...record, contestedAt: now } };
    if (this.#rival !== stored) return {};
    this.#seen = seen?.mark === mark ? seen : { mark, at: this.#clock.now() };
    if (this.#clock.now() - this.#seen.at < ANSWER_MS) return {};
    return redefine(this.#name, JSON.stringify(record), this.#own, now, stored);
  }
}
