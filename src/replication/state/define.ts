import type { Plain, PlainResults } from '../../core/codec/plain-type.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkFunction } from '../../core/options.ts';
import type { Part } from './cluster/groups.ts';
import type { CollectionKind } from './collections/collection.ts';
import type { CommandContext, QueryContext } from './context.ts';

/** The collections of a state, by name. */
export type Collections = Readonly<Record<string, CollectionKind>>;

/** The first argument of a command: the collections and the {@link CommandContext}. */
export type CommandState<C extends Collections> = {
  readonly [Name in keyof C]: C[Name] extends CollectionKind<infer Writer, unknown> ? Writer : never;
} & { readonly context: CommandContext };

/** The first argument of a query: the read-only collections and the {@link QueryContext}. */
export type QueryState<C extends Collections> = {
  readonly [Name in keyof C]: C[Name] extends CollectionKind<unknown, infer Reader> ? Reader : never;
} & { readonly context: QueryContext };

/**
 * Any type except a promise. Commands must not be async, because an async function could change the state after the
 * command has ended.
 */
export type NotAsync = undefined | null | boolean | number | string | (object & { readonly then?: never });

/** Functions that get the state and the arguments of the call. */
export type Functions<State> = Readonly<Record<string, (state: State, ...args: never[]) => NotAsync | void>>;

/**
 * Lets a migration access a collection with the types of another version:
 * `collection('seats', map<string, OldSeat>())`. If this version has a collection of that name and kind, the same
 * collection is returned with the given types.
 */
export type CollectionOf = <Writer>(name: string, kind: CollectionKind<Writer>) => Writer;

/** The version of a state, and how data gets from one version to another. */
export interface VersionOptions<C extends Collections = Collections> {
  /**
   * The version of the data format that the functions expect. Raise it when the functions of the previous release could
   * not work with the new data.
   *
   * @defaultValue 1
   */
  readonly version?: number;
  /**
   * Migrates data from the older version `from` to this version. Runs once, like a command, when a majority of voters
   * run this version. If it throws, nothing changes. A new cluster starts at this version and runs no migration.
   *
   * @defaultValue none: the data stays as it is
   */
  migrate?(this: void, state: CommandState<C>, from: number, collection: CollectionOf): NotAsync | void;
  /**
   * Converts the data back to the older version `to`, once a majority of voters have been rolled back to it. A member
   * that still runs this version does the conversion, so roll back one member at a time. If most voters already
   * run the older version when that member starts, it converts the data only with the option `revertTo`.
   *
   * @defaultValue none: members of older versions cannot use the data
   */
  revert?(this: void, state: CommandState<C>, to: number, collection: CollectionOf): NotAsync | void;
}

/** The definition of a replicated state, as returned by `defineState`. Pass it to members and to clients. */
export interface StateDefinition<
  C extends Collections = Collections,
  Commands = Functions<CommandState<C>>,
  Queries = Functions<QueryState<C>>,
> extends VersionOptions<C> {
  readonly collections: C;
  readonly commands: Commands;
  readonly queries: Queries;
  /** See `StateMachine.restoredFromBackup`. @internal */
  restoredFromBackup?(this: void, state: CommandState<C>, index: number): void;
  /** The built-in component, such as the job queues, that keeps its data in this state, if any. @internal */
  readonly part?: Part;
  /** Whether the library defines this state, and so also calls it in the background. @internal */
  readonly isBuiltIn?: boolean;
  /** Returns a cheap lower bound of a result's encoded size. See `SessionTraits.minResultBytes`. @internal */
  readonly minResultBytes?: (result: unknown, maxBytes: number) => number;
  /** The built-in states that `combineStates` has added to this one, by name. @internal */
  readonly parts?: Readonly<Record<string, AnyState>>;
  /** Implements `context.addJob`. Set only in the built-in state that holds the job queues. @internal */
  addJob?(this: void, state: CommandState<C>, ...args: readonly unknown[]): string;
  /**
   * The collections that each frequent query reads, which must be counters or ordered maps without expiries. To run
   * such a query on committed data, a leader hides its uncommitted changes in only those collections. @internal
   */
  readonly queryReadSets?: ReadonlyMap<string, readonly string[]>;
}

/** Any {@link StateDefinition}. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- functions are inferred, and nothing narrower takes them all
export type AnyState = StateDefinition<any, any, any>;

type UntypedAsAny<Args extends readonly unknown[]> = {
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- arguments without types are any: plain JavaScript has none
  [At in keyof Args]: [Args[At]] extends [never] ? any : Args[At];
};

/** The arguments of a function, as a call takes them: they cross the network, so each is {@link Plain}. */
export type PlainArguments<Args extends readonly unknown[]> = { [At in keyof Args]: Plain<Args[At]> };

type Call<Function> = Function extends (state: never, ...args: infer Args) => infer Result
  ? (...args: PlainArguments<UntypedAsAny<Args>>) => Promise<Result>
  : never;

/**
 * The commands and queries of a state as callers use them: each omits the first argument (the state), and returns a
 * promise of its result.
 */
export type Calls<State extends AnyState> = {
  readonly [Name in keyof State['commands'] | keyof State['queries']]: Call<
    (State['commands'] & State['queries'])[Name]
  >;
};

type LocalCall<Function> = Function extends (state: never, ...args: infer Args) => infer Result
  ? (...args: UntypedAsAny<Args>) => Result
  : never;

/** The queries of a state as synchronous functions, which read a member's own data. */
export type LocalQueries<State extends AnyState> = {
  readonly [Name in keyof State['queries']]: LocalCall<State['queries'][Name]>;
};

/**
 * Defines a state that all members of a cluster have: its collections, the commands that change them, and the queries that read
 * them. Members and clients get a typed call for each function.
 *
 * The leader runs each command and replicates its changes and result. So a later release may edit or remove any
 * function without affecting acknowledged writes. If a command throws, the call rejects and nothing changes. Arguments,
 * values and results are plain data: null, booleans, numbers, strings, `Uint8Array`s, arrays and plain objects.
 *
 * A command must have no side effects outside the state: if the leader fails before the commit, the command runs again.
 *
 * @typeParam C - the collections by name
 * @typeParam Commands - the functions that change them
 * @typeParam Queries - the functions that read them
 * @throws InvalidOptionError for an invalid name, collection, function or option
 */
export function defineState<
  C extends Collections,
  Commands extends Functions<CommandState<C>> & PlainResults<Commands>,
>(collections: C, commands: Commands): StateDefinition<C, Commands, object>;
export function defineState<
  C extends Collections,
  Commands extends Functions<CommandState<C>> & PlainResults<Commands>,
  Queries extends Functions<QueryState<C>> & PlainResults<Queries>,
>(
  collections: C,
  commands: Commands,
  queries: Queries,
  options?: VersionOptions<NoInfer<C>>,
): StateDefinition<C, Commands, Queries>;
export function defineState(
  collections: Collections,
  commands: object,
  queries: object = {},
  options: VersionOptions = {},
): AnyState {
  checkNames('collections', collections);
  checkNames('commands', commands);
  checkNames('queries', queries);
  for (const name of Object.keys(queries)) {
    if (Object.hasOwn(commands, name))
      throw new InvalidOptionError('a name in queries', name, 'different from all command names');
  }
  return Object.freeze({ collections, commands, queries, ...checkVersion(options) });
}

/** Defines one of the library's own states. */
export const defineBuiltInState = ((...args: Parameters<typeof defineState>): AnyState =>
  Object.freeze({ ...defineState(...args), isBuiltIn: true })) as typeof defineState;

function checkVersion(options: VersionOptions): VersionOptions {
  // Throw rather than warn: with a misspelled `migrate`, the data would get the new version without being migrated.
  const unknown = Object.keys(options).find((key) => !['version', 'migrate', 'revert'].includes(key));
  if (unknown !== undefined) throw new InvalidOptionError('a key of options', unknown, 'version, migrate or revert');
  const version = checkNumber('version', options.version ?? 1, { min: 1 });
  const migrations = (['migrate', 'revert'] as const).filter((name) => options[name] !== undefined);
  if (version === 1 && migrations.length > 0) {
    throw new InvalidOptionError('version', options.version, `2 or more, for ${migrations[0]} to run`);
  }
  // With `migrate: null`, too, the data would get the new version unchanged.
  return { version, ...Object.fromEntries(migrations.map((name) => [name, checkFunction(name, options[name]!)])) };
}

/** Names are short, because commands and snapshots store their length in one byte. */
const NAME = /^[a-zA-Z_][a-zA-Z0-9_]{0,63}$/;

/** Reserved names: `then` would make an object look like a promise, and `context` is passed beside the collections. */
const RESERVED: readonly string[] = ['then', 'context'];

/** Whether a value is a valid name for a collection or function. */
export function isName(name: unknown): boolean {
  return typeof name === 'string' && NAME.test(name) && !RESERVED.includes(name);
}

function checkNames(option: string, record: object): void {
  for (const name of Object.keys(record)) {
    if (isName(name)) continue;
    const allowed = `1 to 64 letters, digits and underscores, not ${RESERVED.join(' or ')}, and begin with a letter`;
    throw new InvalidOptionError(`a name in ${option}`, name, allowed);
  }
}
