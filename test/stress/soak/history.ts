import { openSync, readFileSync, writeSync } from 'node:fs';
import { isQuorateError } from '../../../src/entries/core.ts';
import type { HistoryOperation, KeyValueInput, KeyValueOutput } from '../../../src/entries/testing.ts';

/**
 * An operation's input: a register call, an `add` or `remove` of a key that is added only once, or a `count` that
 * increments a key.
 */
export type Input = KeyValueInput | { readonly op: 'add' | 'remove' | 'count'; readonly key: string };

export type Operation = HistoryOperation<Input, KeyValueOutput>;

/** An interval during which a process certainly held the lock. */
export interface LockHold {
  readonly process: string;
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

/** A process's view of all the data. */
export type Contents = Readonly<Record<string, string>>;

/** The record of a soak test. */
export interface SoakHistory {
  readonly operations: readonly Operation[];
  readonly holds: readonly LockHold[];
  /** The final data of each process. */
  readonly ends: Readonly<Record<string, Contents>>;
}

/**
 * A line of a history file. An operation is written when it is called, and again under the same number when its outcome
 * is known.
 */
type Line = { readonly number: number; readonly operation: Operation } | { readonly hold: LockHold };

/** Reads a monotonic clock that all processes on this machine share, in milliseconds. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Records one process's operations in a file. Writes are synchronous, so a kill loses no line. */
export class OperationLog {
  /** The number of successful calls. */
  answers = 0;
  readonly #process: string;
  readonly #file: number;
  #calls = 0;

  constructor(process: string, path: string) {
    this.#process = process;
    this.#file = openSync(path, 'wx');
  }

  /** Makes and records a call, and returns whether it succeeded. Only a `get` has an output. */
  async record(input: Input, call: () => Promise<unknown>): Promise<boolean> {
    const number = this.#calls++;
    const called = { process: this.#process, input, calledAt: now() };
    this.#write({ number, operation: { ...called, outcome: 'unknown', returnedAt: null } });
    try {
      const value = await call();
      const output = input.op === 'get' ? { found: value !== undefined, value } : undefined;
      this.#write({ number, operation: { ...called, outcome: 'ok', output, returnedAt: now() } });
      this.answers++;
      return true;
    } catch (error) {
      if (!isQuorateError(error)) throw error;
      if (error.outcome === 'failed')
        this.#write({ number, operation: { ...called, outcome: 'failed', returnedAt: now() } });
      return false;
    }
  }

  recordHold(hold: Omit<LockHold, 'process'>): void {
    this.#write({ hold: { process: this.#process, ...hold } });
  }

  #write(line: Line): void {
    writeSync(this.#file, `${JSON.stringify(line)}\n`);
  }
}

/** Reads the files written by {@link OperationLog}, ignoring a last line truncated by a kill. */
export function readOperationLogs(paths: readonly string[]): Omit<SoakHistory, 'ends'> {
  const operations = new Map<string, Operation>();
  const holds: LockHold[] = [];
  for (const path of paths) {
    for (const text of readFileSync(path, 'utf8').split('\n').slice(0, -1)) {
      const line = JSON.parse(text) as Line;
      if ('hold' in line) holds.push(line.hold);
      else operations.set(`${path} ${line.number}`, line.operation);
    }
  }
  return { operations: [...operations.values()], holds };
}
