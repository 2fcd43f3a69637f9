import { tellParent } from './child-service.js';

/** Something that happened in a transaction. */
interface Note {
  readonly transaction: string;
  readonly text: string;
}

/** Tells the parent of this process what happened in a transaction. */
export function note(transaction: string, text: string): void {
  tellParent({ transaction, text } satisfies Note);
}

/** How many transactions are remembered at once. */
const MAX_STORIES = 1000;

/** What happened in each transaction, to tell the longest story. */
export class Stories {
  readonly #notes = new Map<string, string[]>();

  readonly add = (message: unknown): void => {
    const { transaction, text } = message as Note;
    const notes = this.#notes.get(transaction) ?? [];
    if (notes.length === 0 && this.#notes.size >= MAX_STORIES) return;
    notes.push(text);
    this.#notes.set(transaction, notes);
  };

  /** The longest story since the last call, a line for each attempt. */
  readonly takeLongest = (): readonly string[] => {
    const [longest] = [...this.#notes].sort(([, a], [, b]) => b.length - a.length);
    this.#notes.clear();
    return longest === undefined
      ? []
      : [`Transaction ${longest[0]} needed the most:`, ...longest[1].map((text) => `  ${text}`)];
  };
}
