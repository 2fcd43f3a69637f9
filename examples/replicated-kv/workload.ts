import { readFileSync } from 'node:fs';
import mimeDb from 'mime-db';
import { messagePackCodec } from 'quorate/codec';
import { readText } from 'quorate/core';
import { messageOf, reasonOf } from './errors.ts';
import { UsageError } from '../helpers/errors.ts';
import type { Entry, Json } from './kv-state-machine.ts';

/** The largest value that is accepted, in bytes: all that are in flight together must fit into the servers' queues. */
const MAX_VALUE_BYTES = 256 * 1024;

/** Allows less nesting than the transport, because messages wrap the value in further levels. */
const valueCodec = messagePackCodec({ maxDepth: 48, maxValues: 1 << 18 });

/**
 * The writes of a run. It cycles through the records with new keys each time (`key#1`, `key#2`, ...). Every key is
 * written once, so its final value is known in advance.
 */
export class Workload {
  /** How many writes there are. */
  readonly size: number;
  readonly #records: readonly Entry[];

  constructor(records: readonly Entry[], size: number) {
    this.#records = records;
    this.size = size;
  }

  /** Returns the write at a zero-based index. */
  at(index: number): Entry {
    const [key, value] = this.#records[index % this.#records.length]!;
    return [`${key}#${Math.floor(index / this.#records.length) + 1}`, value];
  }
}

/** The input records, and an optional warning about them. */
export interface Records {
  readonly records: readonly Entry[];
  readonly note: string | null;
}

/** The records of mime-db: each MIME type with its metadata. */
export function mimeRecords(): Records {
  // The JSON round trip removes `undefined` fields.
  const records = Object.entries(JSON.parse(JSON.stringify(mimeDb)) as Record<string, Json>);
  return { records, note: null };
}

/**
 * The user's records: a JSON object with `key` and `value` on each line. If a key repeats, the last line wins.
 *
 * @throws UsageError naming the file, the line and what is wrong
 */
export function fileRecords(path: string): Records {
  const records = new Map<string, Json>();
  let repeated = 0;
  readLines(path).forEach((line, i) => {
    if (line.trim() === '') return;
    const [key, value] = parseLine(line, `${path}, line ${i + 1}`);
    if (records.has(key)) repeated++;
    records.set(key, value);
  });
  if (records.size === 0) throw new UsageError(`${path} is empty: it needs a line {"key": ..., "value": ...} or more`);
  const note = repeated === 0 ? null : `${repeated} lines repeat a key of an earlier line, whose value they replace`;
  return { records: [...records], note };
}

function readLines(path: string): string[] {
  try {
    return readText(readFileSync(path)).split('\n');
  } catch (error) {
    throw new UsageError(`cannot read ${path}: ${reasonOf(error)}; --input needs a file of JSON lines`);
  }
}

function parseLine(line: string, where: string): Entry {
  let record: unknown;
  try {
    record = JSON.parse(line);
  } catch {
    throw new UsageError(`${where} is not JSON; each line must be an object {"key": "...", "value": ...}`);
  }
  const { key, value } = (typeof record === 'object' && record !== null ? record : {}) as Record<string, unknown>;
  if (typeof key !== 'string') throw new UsageError(`${where} has no "key" that is a string; add one`);
  if (value === undefined) throw new UsageError(`${where} has no "value"; add one (null is a value)`);
  const problem = whyNotStorable(key, value);
  if (problem !== null) throw new UsageError(`${where} cannot be stored: ${problem}`);
  return [key, value as Json];
}

/**
 * Returns the reason why a value cannot be stored, or `null`. A value must survive a codec round trip, or verification
 * would fail.
 */
export function whyNotStorable(key: string, value: unknown): string | null {
  try {
    const bytes = valueCodec.encode([key, value]);
    if (bytes.length > MAX_VALUE_BYTES) return `it takes ${bytes.length} bytes; at most ${MAX_VALUE_BYTES} are allowed`;
    const same = JSON.stringify(valueCodec.decode(bytes)) === JSON.stringify([key, value]);
    return same ? null : 'it holds text that is not well-formed Unicode; mend its escapes';
  } catch (error) {
    return messageOf(error);
  }
}
