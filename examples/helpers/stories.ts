import { tellParent } from './child-service.js';

/** One log line about a transaction. */
interface Note {
  readonly transaction: string;
  readonly text: string;
}

/** Sends a log line about a transaction to the parent process. */
export function note(transaction: string, text: string): void {
  tellParent({ transaction, text } satisfies Note);
}

/** The maximum number of transactions tracked at once. */
const MAX_STORIES = 1000;

/** Collects the log lines of each transaction, so that the longest log can be printed. */
export class Stories {
  readonly #notes = new Map<string, string[]>();

  readonly add = (message: unknown): void => {
    const { transaction, text } = message as Note;
    const notes = this.#notes.get(transaction) ?? [];
    if (notes.length === 0 && this.#notes.size >= MAX_STORIES) return;
    notes.push(text);
    this.#notes.set(transaction, notes);
  };

  /** Returns the longest log since the previous call, with one line per attempt. */
  readonly takeLongest = (): readonly string[] => {
    const [longest] = [...this.#notes].sort(([, a], [, b]) => b.length - a.length);
    this.#notes.clear();
    return longest === undefined
      ? []
      : [`Transaction ${longest[0]} needed the most:`, ...longest[1].map((text) => `  ${text}`)];
  };
}
