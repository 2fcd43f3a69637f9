import type { Report } from '../../core/index.js';

/** A place of this process alone, such as a file. */
export interface SettingsCache {
  /** What was saved last; `null` for nothing. */
  load(): string | null | Promise<string | null>;
  /** Saves a text in the place of the last one. May return a promise. */
  save(text: string): unknown;
}

/** The last settings that this process saw. A cache that fails is reported, and does no other harm. */
export class LastSeen {
  readonly #cache: SettingsCache | undefined;
  readonly #report: Report;
  #saved = '';
  #saving: Promise<void> = Promise.resolve();

  constructor(cache: SettingsCache | undefined, report: Report) {
    this.#cache = cache;
    this.#report = report;
  }

  get isKept(): boolean {
    return this.#cache !== undefined;
  }

  async load(): Promise<string | null> {
    try {
      return (await this.#cache?.load()) ?? null;
    } catch (error) {
      this.#report(error);
      return null;
    }
  }

  /** Saves one after another, and only the newest of those that wait. */
  save(text: string): void {
    if (this.#cache === undefined || text === this.#saved) return;
    this.#saved = text;
    this.#saving = this.#saving.then(async () => {
      if (this.#saved === text) await this.#cache?.save(text);
    });
    this.#saving = this.#saving.catch(this.#report);
  }
}
