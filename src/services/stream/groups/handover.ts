import { KeyTurns } from '../../../base/waiting/index.js';
import type { Assignment } from '../engine.js';
import type { Fingerprint } from '../trail.js';

/** The offsets from the first up to, but not including, the second. */
export type Range = readonly [number, number];

/** What the next owner of a partition needs to know beside the position. */
export interface Note {
  /** With a database: its position at the last commit. A seek does not change it. */
  at?: number | undefined;
  /** With a database: the id of the last seek that was applied, and the ranges that seeks have skipped. */
  seek?: string | undefined;
  skips?: readonly Range[] | undefined;
  /** Without a database: the record before the position, and the id of the last seek at that time. */
  last?: (Fingerprint & { readonly seek?: string | undefined }) | undefined;
  /** How many owners in a row began on a backlog and disappeared. */
  crashes?: number | undefined;
  /** By offset: how many owners disappeared while they handled that record alone. */
  strikes?: Readonly<Record<number, number>> | undefined;
}

type LastBefore = (offset: number) => Fingerprint | undefined;

/** Commits the position of a partition together with its note, one commit at a time. */
export class Handover {
  /** Changes are stored by the next commit. */
  readonly note: Note;
  /** The record before the assignment's offset, if an earlier owner has noted it. */
  readonly last: Fingerprint | undefined;
  readonly #lastBefore: LastBefore | undefined;
  readonly #assignment: Assignment;
  readonly #isCopy: boolean;
  readonly #commits = new KeyTurns<null>('commits of a partition');
  #passed: Assignment['passed'];
  #stored: string | undefined;

  /**
   * @param isCopy - whether the position that counts is in a database
   * @param lastBefore - pass it to note the record before each position
   */
  constructor(assignment: Assignment, isCopy: boolean, lastBefore?: LastBefore) {
    const note = JSON.parse(assignment.note ?? '{}') as Note;
    this.note = isCopy ? note : { crashes: note.crashes, strikes: note.strikes };
    this.last = note.last?.seek === assignment.seek?.id ? note.last : undefined;
    this.#lastBefore = lastBefore;
    this.#assignment = assignment;
    this.#isCopy = isCopy;
    this.#passed = assignment.passed;
    this.#stored = assignment.note;
  }

  commit(offset: number, passed: Assignment['passed']): Promise<void> {
    const text = this.#textAt(offset);
    this.#passed = passed;
    this.#stored = text;
    return this.#commits.run(null, undefined, () => this.#assignment.commit(offset, this.#isCopy, passed, text));
  }

  /** Commits if the note has changed. */
  async save(offset: number): Promise<void> {
    if (this.#textAt(offset) !== this.#stored) await this.commit(offset, this.#passed);
  }

  #textAt(offset: number): string | undefined {
    const before = this.#isCopy ? undefined : this.#lastBefore?.(offset);
    const last = before && { ...before, seek: this.#assignment.seek?.id };
    const text = JSON.stringify({ ...this.note, last, at: this.#isCopy ? offset : undefined });
    return text === '{}' ? undefined : text;
  }
}
