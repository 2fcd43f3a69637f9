import { closeSync, openSync, writeFileSync } from 'node:fs';
import { isQuorateError } from 'quorate/core';
import { messageOf, reasonOf } from './errors.ts';
import { UsageError } from '../helpers/errors.ts';
import type { Json } from './kv-state-machine.ts';

/** The invocation of an operation. `process` identifies a caller that makes one call at a time. */
export type Call =
  | { readonly op: 'put'; readonly process: number; readonly key: string; readonly value: Json }
  | { readonly op: 'get'; readonly process: number; readonly key: string; readonly replica?: string };

/** How a call ended: `ok`, `failed` (it certainly had no effect) or `unknown`. */
export type Return =
  | { readonly outcome: 'ok'; readonly found?: boolean; readonly value?: Json }
  | { readonly outcome: 'failed' | 'unknown'; readonly error: string };

/** Records each call and each return. */
export interface History {
  /** Records a call before it is sent. Returns its id; ids start at 1. */
  call(call: Call): number;
  /** Records how the call ended. Without this, its outcome is unknown. */
  returned(id: number, result: Return): void;
  /** Flushes and closes the history. */
  close(): void;
}

/** A history that discards everything. */
export const noHistory: History = { call: () => 0, returned: () => {}, close: () => {} };

/** How to make a call. */
export interface Attempt<T> {
  /** Makes the call. */
  readonly make: () => Promise<T>;
  /** Whether `make` retries. If so, the last error says nothing about earlier attempts. */
  readonly repeats: boolean;
  /** Converts the reply into a history record. */
  readonly describe: (reply: T) => Return;
}

/** Makes a call, and records its invocation and its result. */
export async function recordCall<T>(history: History, call: Call, { make, repeats, describe }: Attempt<T>): Promise<T> {
  const id = history.call(call);
  try {
    const reply = await make();
    history.returned(id, describe(reply));
    return reply;
  } catch (error) {
    // Only a `QuorateError` can guarantee that a call had no effect. A read never has one.
    const hadNoEffect = isQuorateError(error) && (call.op === 'get' || (!repeats && error.outcome === 'failed'));
    history.returned(id, { outcome: hadNoEffect ? 'failed' : 'unknown', error: messageOf(error) });
    throw error;
  }
}

/** Lines are collected up to this many characters before they are written. */
const BUFFER_LENGTH = 64 * 1024;

/**
 * Writes a history to a file as JSON lines (see README.md). Times are monotonic nanoseconds since the
 * file was opened. Writes are synchronous and chunked, so memory stays small and an interrupt loses nothing.
 *
 * @throws UsageError when the file cannot be written
 */
export function openHistory(path: string): History {
  return new FileHistory(path);
}

class FileHistory implements History {
  readonly #path: string;
  readonly #file: number;
  readonly #start = process.hrtime.bigint();
  #lastId = 0;
  #lines = '';
  #open = true;

  constructor(path: string) {
    this.#path = path;
    this.#file = this.#check(() => openSync(path, 'w'));
  }

  call(call: Call): number {
    const id = ++this.#lastId;
    this.#add({ type: 'call', id, timeNs: this.#now(), ...call });
    return id;
  }

  returned(id: number, result: Return): void {
    this.#add({ type: 'return', id, timeNs: this.#now(), ...result });
  }

  close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.#flush();
    closeSync(this.#file);
  }

  #now(): number {
    return Number(process.hrtime.bigint() - this.#start);
  }

  #add(line: object): void {
    if (!this.#open) return;
    this.#lines += `${JSON.stringify(line)}\n`;
    if (this.#lines.length >= BUFFER_LENGTH) this.#flush();
  }

  #flush(): void {
    const lines = this.#lines;
    this.#lines = '';
    this.#check(() => writeFileSync(this.#file, lines));
  }

  #check<T>(action: () => T): T {
    try {
      return action();
    } catch (error) {
      throw new UsageError(
        `cannot write the history to ${this.#path}: ${reasonOf(error)}; name a file that can be written`,
      );
    }
  }
}
