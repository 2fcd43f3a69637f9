import { openSync, readFileSync, writeSync } from 'node:fs';
import { isQuorateError } from '../../../src/entries/core.js';
import type { HistoryOperation, KeyValueInput, KeyValueOutput } from '../../../src/entries/testing.js';

/**
 * What is asked for: a call on a register; to `add` or `remove` a key that no other call adds; or to `count` one more under a key.
 */
export type Input = KeyValueInput | { readonly op: 'add' | 'remove' | 'count'; readonly key: string };

export type Operation = HistoryOperation<Input, KeyValueOutput>;

/** A time in which a process was sure to have the lock. */
export interface Hold {
  readonly process: string;
  readonly token: number;
  readonly from: number;
  readonly until: number;
}

/** All that a process has of the data. */
export type Contents = Readonly<Record<string, string>>;

/** What has happened in a soak. */
export interface SoakHistory {
  readonly operations: readonly Operation[];
  readonly holds: readonly Hold[];
  /** What each process has in the end. */
  readonly ends: Readonly<Record<string, Contents>>;
}

/** An operation has two lines with its number: of its call, and of its end. */
type Line = { readonly number: number; readonly operation: Operation } | { readonly hold: Hold };

/** Milliseconds of a clock that all processes of this machine share. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6;

/** Writes down what one process does. A line is in its file before the process goes on, so a kill loses none. */
export class Diary {
  /** How many calls were answered. */
  answers = 0;
  readonly #process: string;
  readonly #file: number;
  #calls = 0;

  constructor(process: string, path: string) {
    this.#process = process;
    this.#file = openSync(path, 'wx');
  }

  /** Makes a call, and says whether it was answered. Only a `get` has an output. */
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

  held(hold: Omit<Hold, 'process'>): void {
    this.#write({ hold: { process: this.#process, ...hold } });
  }

  #write(line: Line): void {
    writeSync(this.#file, `${JSON.stringify(line)}\n`);
  }
}

/** Reads what {@link Diary} has written, without a last line that a kill has cut short. */
export function readDiaries(paths: readonly string[]): Omit<SoakHistory, 'ends'> {
  const operations = new Map<string, Operation>();
  const holds: Hold[] = [];
  for (const path of paths) {
    for (const text of readFileSync(path, 'utf8').split('\n').slice(0, -1)) {
      const line = JSON.parse(text) as Line;
      if ('hold' in line) holds.push(line.hold);
      else operations.set(`${path} ${line.number}`, line.operation);
    }
  }
  return { operations: [...operations.values()], holds };
}
