import { InvalidOptionError } from '../../base/core/errors.js';
import { checkFunction, checkOptions } from '../../base/core/options.js';
import type { CollectionKind } from './collections/collection.js';
import type { CommandContext, QueryContext } from './context.js';

/** The collections of a state, by name. */
export type Collections = Readonly<Record<string, CollectionKind>>;

/** What commands get first: the collections, and the {@link CommandContext}. */
export type CommandState<C extends Collections> = {
  readonly [Name in keyof C]: C[Name] extends CollectionKind<infer Writer, unknown> ? Writer : never;
} & { readonly context: CommandContext };

/** What queries get first: the collections to read, and the {@link QueryContext}. */
export type QueryState<C extends Collections> = {
  readonly [Name in keyof C]: C[Name] extends CollectionKind<unknown, infer Reader> ? Reader : never;
} & { readonly context: QueryContext };

/** Anything but a promise: a function that waits would change the state after its command. */
export type NotAsync = undefined | null | boolean | number | string | (object & { readonly then?: never });

/** Functions that get the state and the arguments of the call. */
export type Functions<State> = Readonly<Record<string, (state: State, ...args: never[]) => NotAsync | void>>;

/** What `defineState` returns: what members replicate, and what clients call. */
export interface StateDefinition<
  C extends Collections = Collections,
  Commands = Functions<CommandState<C>>,
  Queries = Functions<QueryState<C>>,
> {
  readonly collections: C;
  readonly commands: Commands;
  readonly queries: Queries;
}

/** Any {@link StateDefinition}. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- functions are inferred, and nothing narrower takes them all
export type AnyState = StateDefinition<any, any, any>;

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- arguments without types are any: plain JavaScript has none
type Given<Args extends readonly unknown[]> = { [At in keyof Args]: [Args[At]] extends [never] ? any : Args[At] };

type Call<Function> = Function extends (state: never, ...args: infer Args) => infer Result
  ? (...args: Given<Args>) => Promise<Result>
  : never;

/** The functions of a state as its callers see them: without the first argument, and with a promise of the result. */
export type Calls<State extends AnyState> = {
  readonly [Name in keyof State['commands'] | keyof State['queries']]: Call<
    (State['commands'] & State['queries'])[Name]
  >;
};

type LocalCall<Function> = Function extends (state: never, ...args: infer Args) => infer Result
  ? (...args: Given<Args>) => Result
  : never;

/** The queries of a state on a member, which answers at once. */
export type LocalQueries<State extends AnyState> = {
  readonly [Name in keyof State['queries']]: LocalCall<State['queries'][Name]>;
};

/**
 * Defines a state that all members of a cluster have: its collections, the commands that change them, and the queries that read
 * them. Members and clients get a typed call for each function.
 *
 * All members run each command, so it must do the same everywhere: it sees the collections, its arguments and `context`, and
 * nothing else. What it throws rejects the call, and nothing of it has happened. Arguments, values and results are plain data:
 * null, booleans, numbers, strings, `Uint8Array`s, arrays and plain objects.
 *
 * A command that was ever called must keep its name and do what it did: members run it again when they start. For other behaviour
 * add a command with another name; it can be called once all members have a program that has it.
 *
 * @typeParam C - the collections by name
 * @typeParam Commands - the functions that change them
 * @typeParam Queries - the functions that read them
 * @throws InvalidOptionError for names and functions that cannot be used
 */
export function defineState<C extends Collections, Commands extends Functions<CommandState<C>>>(
  collections: C,
  commands: Commands,
): StateDefinition<C, Commands, object>;
export function defineState<
  C extends Collections,
  Commands extends Functions<CommandState<C>>,
  Queries extends Functions<QueryState<C>>,
>(collections: C, commands: Commands, queries: Queries): StateDefinition<C, Commands, Queries>;
export function defineState(collections: Collections, commands: object, queries: object = {}): AnyState {
  checkNames('collections', collections, '{ values: map() }');
  for (const [name, kind] of Object.entries(collections)) {
    const isKind = typeof (kind as Partial<CollectionKind> | null)?.create === 'function';
    if (!isKind) throw new InvalidOptionError(`collections.${name}`, kind, 'a collection, such as map()');
  }
  checkFunctions('commands', commands);
  checkFunctions('queries', queries);
  for (const name of Object.keys(queries)) {
    if (Object.hasOwn(commands, name))
      throw new InvalidOptionError('queries', name, 'named otherwise than the commands');
  }
  return Object.freeze({ collections, commands, queries });
}

/** Commands and snapshots hold names with a byte for their length. */
const NAME = /^[a-zA-Z_][a-zA-Z0-9_]{0,63}$/;

/** What has a meaning of its own: a promise has `then`, and functions get `context` beside the collections. */
const RESERVED: readonly string[] = ['then', 'context'];

function checkNames(option: string, record: object, such: string): void {
  for (const name of Object.keys(checkOptions(option, record, `an object such as ${such}`))) {
    if (NAME.test(name) && !RESERVED.includes(name)) continue;
    const allowed = `1 to 64 letters, digits and underscores, not ${RESERVED.join(' or ')}, and begin with a letter`;
    throw new InvalidOptionError(`a name in ${option}`, name, allowed);
  }
}

function checkFunctions(option: string, functions: object): void {
  checkNames(option, functions, '{ put: ({ values }, key, value) => values.set(key, value) }');
  for (const [name, given] of Object.entries(functions)) checkFunction(`${option}.${name}`, given as () => unknown);
}
