// The values rule: a value comes back as its type says, the same on every path. Otherwise the call refuses it or warns.
// No object is shared with the caller.
import { inspect, isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { resetWarnings } from '../../../src/core/report.ts';
import { isQuorateError } from '../../../src/entries/core.ts';
import { catchWarnings, type Warning } from '../../support/warnings.ts';
import { createFixture } from '../rules-setup.ts';
import type { RowFixture } from '../table.ts';

/** What a row stores. */
export interface Value {
  readonly part: unknown;
}

/** The steps that a row can take with one value. */
export interface Trip extends RowFixture {
  /** A name that no other trip has, for a key, a queue or a table. */
  readonly name: string;
  /** Passes the value to a call. Edits it as soon as the call returns, and again when it has resolved. */
  readonly write: <Result>(call: (value: Value) => Result) => Promise<Awaited<Result>>;
  /** Returns the value for a handler to return. The next `read` edits it. */
  readonly result: () => Value;
  /** Reads twice. Compares each result with the value, and then edits it. */
  readonly read: (call: () => unknown) => Promise<void>;
  /** Compares one result with the value, and then edits it. */
  readonly see: (value: unknown) => void;
}

/** Rows by title. A title begins with the exports that the row covers, up to a colon. */
export type Trips = Readonly<Record<string, (trip: Trip) => Promise<unknown>>>;

class Money {
  readonly cents = 5;
  format(): string {
    return `${this.cents} cents`;
  }
}

const toJSON = (): string => '0.05';

/** The columns. Every API must return the first two unchanged and without a warning. */
const PARTS: Readonly<Record<string, () => unknown>> = {
  plain: () => ({ list: [1, { text: 'é😀' }], none: null, empty: {}, half: 0.5, yes: true }),
  large: () => Array.from({ length: 12 }, (_, index) => ({ index })),
  NUL: () => 'a\0b',
  Date: () => new Date(5),
  Infinity: () => Infinity,
  NaN: () => NaN,
  '-0': () => -0,
  'undefined in an array': () => [undefined],
  Map: () => new Map([['a', 1]]),
  'empty Map': () => new Map(),
  Set: () => new Set([1]),
  bigint: () => 5n,
  Uint8Array: () => Uint8Array.of(1, 2),
  Buffer: () => Buffer.from('hi'),
  Float64Array: () => Float64Array.of(1.5),
  'class instance': () => new Money(),
  'object with toJSON': () => ({ cents: 5, toJSON }),
  URL: () => new URL('http://example.invalid/'),
  Error: () => new Error('no'),
  ['__proto__']: () => JSON.parse('{"__proto__":{"a":1}}') as unknown,
};
const ALWAYS_SUPPORTED = ['plain', 'large'];

/** Lists the objects inside a value that a caller can change. Objects with behaviour, such as errors, are skipped. */
export function mutablePartsOf(value: unknown, path = '', found = new Map<object, string>()): Map<object, string> {
  if (typeof value !== 'object' || value === null || found.has(value)) return found;
  const isCollection = value instanceof Map || value instanceof Set;
  if (ArrayBuffer.isView(value) || value instanceof Date) return found.set(value, path);
  const isData = [Object.prototype, Array.prototype, null].includes(Object.getPrototypeOf(value) as object);
  if (!isData && !isCollection) return found;
  if (isCollection || !Object.isFrozen(value)) found.set(value, path);
  const entries = isCollection ? [...value.entries()] : Object.entries(value);
  for (const [key, part] of entries) mutablePartsOf(part, `${path}.${String(key)}`, found);
  return found;
}

/** Changes every part of a value that is not frozen. */
export function edit(value: unknown): void {
  for (const part of mutablePartsOf(value).keys()) {
    if (part instanceof Uint8Array) part.fill(9);
    else if (Array.isArray(part)) part.unshift('edited');
    else Reflect.set(part, 'edited', true);
  }
}

/** Whether a value is as its type says. `-0` may become `0`, and a `Buffer` a plain `Uint8Array`. */
function isIntact(column: string, actual: unknown): boolean {
  const { part } = Object(actual) as Value;
  if (column === '-0') return part === 0;
  if (column !== 'Buffer' || Buffer.isBuffer(part)) return isDeepStrictEqual(actual, { part: PARTS[column]!() });
  return isDeepStrictEqual(actual, { part: Uint8Array.of(104, 105) });
}

/** The columns that the result of a handler may lose its type in. The type of `work` rejects a declared one. */
const HAVE_METHODS = ['class instance', 'object with toJSON', 'URL'];
/** Fenced work may return whatever its driver does, so it is refused only if data would be lost. */
const FENCE_EXCEPTIONS = [...HAVE_METHODS, 'undefined in an array', 'empty Map'];
const RESULT_EXCEPTIONS = {
  'Jobs: a result': HAVE_METHODS,
  'Tasks: a result': HAVE_METHODS,
  'inDatabase: a result, at the first call and at a repeat': FENCE_EXCEPTIONS,
  'Inbox BranchFence: a result, at the first call and at a repeat': FENCE_EXCEPTIONS,
};

let tripCount = 0;

/** Returns what went wrong with one value, if anything. */
async function takeTrip(row: Trips[string], column: string, fixture: RowFixture, warnings: Warning[]) {
  const [results, wrong]: [Value[], string[]] = [[], []];
  const create = (): Value => ({ part: PARTS[column]!() });
  let readCount = 0;
  const see = (actual: unknown): void => {
    readCount++;
    if (!isIntact(column, actual)) wrong.push(`read ${readCount} is ${inspect(actual, { depth: 1 })}`);
    edit(actual);
  };
  const trip: Trip = {
    ...fixture,
    name: `trip${tripCount++}`,
    see,
    result: () => results[results.push(create()) - 1]!,
    async read(call) {
      edit(results);
      for (let i = 0; i < 2; i++) see(await call());
    },
    async write<Result>(call: (value: Value) => Result): Promise<Awaited<Result>> {
      const value = create();
      const pending = call(value);
      edit(value);
      const result = await pending;
      edit(value);
      return result;
    },
  };
  resetWarnings();
  warnings.length = 0;
  const mayDiffer = !ALWAYS_SUPPORTED.includes(column);
  try {
    await row(trip);
  } catch (error) {
    const isRefused =
      mayDiffer && readCount === 0 && isQuorateError(error) && !/^(timeout|node-failed)$/.test(error.code);
    return isRefused ? undefined : `throws ${String(error)}`;
  }
  if (warnings.length > 0) return mayDiffer ? undefined : `warns: ${warnings[0]!.message}`;
  return readCount === 0 ? 'is never read' : wrong[0]?.replace(/\s+/g, ' ');
}

/** Defines a test for each row. `except` lists the columns that a row's documentation excludes, by title. */
export function testTrips(rows: Trips, excluded: Readonly<Record<string, readonly string[]>> = {}): void {
  const except: typeof excluded = { ...RESULT_EXCEPTIONS, ...excluded };
  it.each(Object.entries(rows))('%s returns each value unchanged, refuses it or warns', async (title, row) => {
    const [fixture, warnings, problems] = [createFixture(), catchWarnings(), [] as string[]];
    for (const column of Object.keys(PARTS).filter((name) => except[title]?.includes(name) !== true)) {
      const problem = await takeTrip(row, column, fixture, warnings);
      if (problem !== undefined) problems.push(`${column}: ${problem}`);
    }
    expect(problems, problems.join('\n')).toEqual([]);
  });
}

/** Marks an argument. The library must have finished reading it when the current synchronous code ends. */
export type Lend = <Argument extends object>(argument: Argument) => Argument;

/** Programs by title. Each lends arguments, uses the part afterwards, and returns what it has read. */
export type Loans = Readonly<Record<string, (lend: Lend, fixture: RowFixture) => unknown>>;

/** Defines a test for each program. A late read is the only way in which a caller's edit can have an effect. */
export function testLoans(rows: Loans): void {
  it.each(Object.entries(rows))('%s is not read after the call has returned', async (_, row) => {
    const lateReads = new Set<string>();
    const lend: Lend = (argument) => {
      let hasReturned = false;
      queueMicrotask(() => (hasReturned = true));
      const watch = <Part>(part: Part, path: string): Part => {
        if (mutablePartsOf(part).get(part as object) !== '' || ArrayBuffer.isView(part)) return part;
        const note = (): void => void (hasReturned && lateReads.add(path));
        return new Proxy(part as Part & object, {
          get: (target, key) => (note(), watch(Reflect.get(target, key), `${path}.${String(key)}`)),
          ownKeys: (target) => (note(), Reflect.ownKeys(target)),
        });
      };
      return watch(argument, 'argument');
    };
    const [fixture, log] = [createFixture(), catchWarnings()];
    mutablePartsOf(await row(lend, fixture)); // reads any argument that the result contains
    expect([...lateReads, ...log], [...lateReads].join()).toEqual([]);
  });
}
