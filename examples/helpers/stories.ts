import { sendToParent } from './child-service.ts';

/** One log line about a transaction. */
interface LogLine {
  readonly transaction: string;
  readonly text: string;
}

/** Sends a log line about a transaction to the parent process. */
export function note(transaction: string, text: string): void {
  sendToParent({ transaction, text } satisfies LogLine);
}

/** The maximum number of transactions tracked at once. */
const MAX_TRANSACTIONS = 1000;

/** Collects the log lines of each transaction, so that the longest log can be printed. */
export class TransactionLogs {
  readonly #logs = new Map<string, string[]>();

  readonly add = (message: unknown): void => {
    const { transaction, text } = message as LogLine;
    const lines = this.#logs.get(transaction) ?? [];
    if (lines.length === 0 && this.#logs.size >= MAX_TRANSACTIONS) return;
    lines.push(text);
    this.#logs.set(transaction, lines);
  };

  /** Returns the longest log since the previous call, with one line per attempt. */
  readonly takeLongest = (): readonly string[] => {
    const [longest] = [...this.#logs].sort(([, a], [, b]) => b.length - a.length);
    this.#logs.clear();
    return longest === undefined
      ? []
      : [`Transaction ${longest[0]} needed the most:`, ...longest[1].map((text) => `  ${text}`)];
  };
}
