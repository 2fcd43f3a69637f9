/**
 * Holds the collections of a replicated state, and runs its commands, queries and migrations on them. A command's
 * writes are recorded in `changes`, where `takeBack` rolls them back and `keep` commits them.
 */
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { fieldOf, isRefused, toRefusal, requireSync, type CallResult } from './call-result.ts';
import { ChangeLog } from './change-log.ts';
import type { Collection, CollectionKind } from './collections/collection.ts';
import { counter } from './collections/counter.ts';
import { map } from './collections/map.ts';
import { orderedMap } from './collections/ordered-map.ts';
import { queue } from './collections/queue.ts';
import { schedule } from './collections/schedule.ts';
import { Timetable } from './collections/timetable.ts';
import { belongsToPart, prefixOfPart } from './combine.ts';
import type { StateCall } from './command.ts';
import { StateContext, type QueryContext } from './context.ts';
import { isName, type AnyState, type CollectionOf, type Collections } from './define.ts';
import { StateScheduler } from './scheduler.ts';
import { seal } from './seal.ts';
import type { NamedCollection } from './snapshot.ts';
import { WriteGuard } from './write-guard.ts';

/** Receives warnings about bugs in state functions. */
export type Warn = (warning: QuorateError) => void;

type StateFunction = (state: object, ...args: readonly unknown[]) => unknown;

/** A function, with the collections of its own definition as its first argument. */
interface BoundFunction {
  /** The object that has the function, which gets it as `this`. */
  readonly functions: Readonly<Record<string, StateFunction>>;
  readonly key: string;
  readonly state: object;
  /** The only collections that this query reads, if the definition lists them in `queryReadSets`. */
  readonly reads?: Collection[] | undefined;
}

/** The built-in collection kinds. A member can hold these even if its program does not declare the collection. */
const KINDS: readonly (() => CollectionKind)[] = [map, orderedMap, queue, counter, schedule];

/** The collections of a state, and the functions that run on them. */
export class Store {
  readonly changes = new ChangeLog();
  readonly context = new StateContext();
  readonly scheduler: StateScheduler;
  /** Whether every collection has a `redo` method, which it needs to apply the updates that a primary replicates. */
  readonly canRedo: boolean;
  readonly #definition: AnyState;
  /** All collections, by kind and name. */
  readonly #collections = new Map<string, NamedCollection>();
  readonly #names = new Map<Collection, NamedCollection>();
  /** The collections that this program declares, by name. */
  readonly #declared: Readonly<Record<string, Collection>>;
  /** The collections that only another release declares. */
  readonly #undeclared: NamedCollection[] = [];
  /** The first argument of commands, for the definition and for each of its parts. */
  readonly #states = new Map<AnyState, object>();
  readonly #commands = new Map<string, BoundFunction>();
  readonly #queries = new Map<string, BoundFunction>();
  readonly #warn: Warn | null;
  /** The functions for which a bug was already reported. */
  readonly #reportedBugs = new Set<string>();
  /** The write guard of each command; empty for the library's own states. */
  readonly #guards: ReadonlyMap<string, WriteGuard>;

  constructor(definition: AnyState, warn: Warn | null) {
    this.#definition = definition;
    this.#warn = warn;
    const guarded =
      definition.isBuiltIn === true ? [] : [...Object.keys(definition.commands as object), 'migrate', 'revert'];
    this.#guards = new Map(guarded.map((name) => [name, new WriteGuard()]));
    const timetable = new Timetable(this.changes);
    this.#add('$agenda', { kind: 'orderedMap', create: () => timetable });
    this.scheduler = new StateScheduler({
      timetable,
      collection: (name, kind) => this.collection(name, kind),
      context: this.context,
      hasCommand: (name) => this.hasCommand(name),
    });
    this.#declared = this.#declare(definition, '');
    for (const [name, part] of Object.entries(definition.parts ?? {})) this.#declare(part, prefixOfPart(name));
    this.canRedo = this.collections.every(({ collection }) => collection.redo !== undefined);
  }

  /**
   * Adds the collections and functions of a definition under a prefix. Returns the collections by their plain names.
   */
  #declare(definition: AnyState, prefix: string): Record<string, Collection> {
    const { addJob, queryReadSets } = definition;
    const { commands, queries } = definition as Record<'commands' | 'queries', BoundFunction['functions']>;
    const kinds = Object.entries(definition.collections as Collections);
    const declared = Object.fromEntries(kinds.map(([name, kind]) => [name, this.#add(prefix + name, kind).collection]));
    const state = Object.freeze({ ...declared, context: this.context });
    // Copied for each query. It has the field `context` already, because adding a field to a copy is slow.
    const queryState = { ...declared, context: null };
    this.#states.set(definition, state);
    for (const key of Object.keys(commands)) this.#commands.set(prefix + key, { functions: commands, key, state });
    for (const key of Object.keys(queries)) {
      const reads = queryReadSets?.get(key)?.map((name) => declared[name]!);
      this.#queries.set(prefix + key, { functions: queries, key, state: queryState, reads });
    }
    if (addJob !== undefined) this.context.addJob = (...args) => this.changes.atomically(() => addJob(state, ...args));
    return declared;
  }

  /** All collections: those of the program, of other releases, and of the library, whose names begin with `$`. */
  get collections(): NamedCollection[] {
    return [...this.#collections.values()];
  }

  /**
   * Returns a collection, and creates it if the program does not declare it.
   *
   * @throws QuorateError with code `unknown-collection`
   */
  collection(name: string, kind: string): Collection {
    const existing = this.#collections.get(`${kind} ${name}`);
    if (existing !== undefined) return existing.collection;
    const builtIn = KINDS.map((make) => make()).find((candidate) => candidate.kind === kind);
    if (builtIn === undefined) throw unknownCollection(name, kind);
    const added = this.#add(name, builtIn);
    if (!name.startsWith('$') && !belongsToPart(name)) this.#undeclared.push(added);
    return added.collection;
  }

  /** Returns a collection that this program declares. @throws QuorateError with code `unknown-collection` */
  declared(name: string, kind: string): Collection {
    const existing = this.#collections.get(`${kind} ${name}`);
    if (existing === undefined || this.#undeclared.includes(existing)) throw unknownCollection(name, kind);
    return existing.collection;
  }

  #add(name: string, { kind, create }: CollectionKind): NamedCollection {
    const expiries = name.startsWith('$') ? undefined : this.scheduler.expiriesOf(name, kind);
    const named = { name, kind, collection: create(this.changes, expiries) };
    this.#collections.set(`${kind} ${name}`, named);
    this.#names.set(named.collection, named);
    return named;
  }

  nameOf(collection: Collection): NamedCollection {
    return this.#names.get(collection)!;
  }

  /** The collections that hold data, and that the program does not declare. */
  get undeclared(): NamedCollection[] {
    return this.#undeclared.filter(({ collection }) => !isEmpty(collection));
  }

  /** Whether another release uses one of this program's collection names with a different kind. */
  get mayHaveKindConflict(): boolean {
    return this.#undeclared.some(({ name }) => Object.hasOwn(this.#declared, name));
  }

  /**
   * An error if a declared collection has data stored under another kind, such as a map that is now declared as a
   * queue; otherwise `null`. The collection would look empty, so this error blocks all commands and queries.
   */
  get kindConflict(): QuorateError | null {
    const named = this.#undeclared.find(
      ({ name, collection }) => Object.hasOwn(this.#declared, name) && !isEmpty(collection),
    );
    if (named === undefined) return null;
    const { name, kind } = named;
    const remedy = `keep it a ${kind}, or raise the version and write a migrate function that empties the old collection, which it gets from collection('${name}', ${kind}())`;
    return new QuorateError(
      'unknown-collection',
      `${name} holds data as a ${kind}, and this program gives it another kind; ${remedy}`,
    );
  }

  /** The collections that a query reads, if the definition lists them. */
  collectionsReadBy(query: string): Collection[] | undefined {
    return this.#queries.get(query)?.reads;
  }

  hasCommand(name: string): boolean {
    return this.#commands.has(name);
  }

  hasQuery(name: string): boolean {
    return this.#queries.has(name);
  }

  /**
   * Runs a command and records its changes. If it throws, the changes are rolled back, and the error is returned as the
   * result.
   */
  run(call: StateCall, index: number, time: number): CallResult {
    return this.#runCommand(this.#commands.get(call.name)!, call, index, time);
  }

  /**
   * Runs `migrate` or `revert`, as a command.
   *
   * @param otherVersion - the source version for `migrate`, or the target version for `revert`
   */
  migrate(name: 'migrate' | 'revert', otherVersion: number, index: number, time: number): CallResult {
    const collectionOf = ((collectionName: string, kind: CollectionKind) => {
      if (!isName(collectionName)) throw new InvalidOptionError('name', collectionName, 'the name of a collection');
      return this.collection(collectionName, kind.kind);
    }) as CollectionOf;
    const migration = (state: object): void => {
      requireSync(name, this.#definition[name]?.(state as never, otherVersion, collectionOf));
      this.#requireMigrated(name);
    };
    this.scheduler.keepsExpiries = true;
    const bound = { functions: { migration }, key: 'migration', state: this.#states.get(this.#definition)! };
    const result = this.#runCommand(bound, { name, args: [] }, index, time);
    this.scheduler.keepsExpiries = false;
    return result;
  }

  /** Lets built-in states advance their counters to the new log index after a restore. */
  restoredFromBackup(index: number, time: number): void {
    this.context.begin(index, time);
    for (const [{ restoredFromBackup }, state] of this.#states)
      this.changes.during(() => restoredFromBackup?.(state as never, index));
    this.changes.keep();
  }

  /** Throws if a migration left data in a collection whose kind changes, since that would block all functions. */
  #requireMigrated(name: 'migrate' | 'revert'): void {
    for (const { name: sharedName, collection } of this.#undeclared) {
      if (!Object.hasOwn(this.#declared, sharedName) || isEmpty(collection)) continue;
      const oldCollection = name === 'migrate' ? collection : this.#declared[sharedName]!;
      if (!isEmpty(oldCollection))
        throw new Error(
          `it left data in the ${this.nameOf(oldCollection).kind} ${sharedName}, whose kind changes; move all entries out`,
        );
    }
  }

  #runCommand(command: BoundFunction, call: StateCall, index: number, time: number): CallResult {
    this.context.begin(index, time);
    const result = this.changes.during(() => this.#invoke(command, call), this.#guards.get(call.name));
    if (isRefused(result)) this.changes.takeBack();
    return result;
  }

  query(call: StateCall, context: QueryContext): CallResult {
    return this.#invoke(this.#queries.get(call.name)!, call, context);
  }

  /** Calls a function, and returns its value or error as a result. @param context - set only for a query */
  #invoke({ functions, key, state }: BoundFunction, { name, args }: StateCall, context?: QueryContext): CallResult {
    try {
      const value = functions[key]!(context === undefined ? state : { ...state, context }, ...args);
      requireSync(name, value);
      if (context === undefined && this.changes.hasUnstoredBytes) throw mutatedBytesError(name);
      return value === undefined ? undefined : { value: seal(value) };
    } catch (error) {
      const refusal = toRefusal(error);
      if (error instanceof TypeError || error instanceof ReferenceError) {
        this.#reportBug(name, `threw ${(fieldOf(error, 'stack') as string | undefined) ?? refusal.message}`, error);
      } else if (refusal.details === undefined && fieldOf(error, 'details') !== undefined) {
        this.#reportBug(name, 'threw an error whose details are not plain data, so its caller gets none', error);
      }
      return { error: refusal };
    }
  }

  /** Warns once per function. Callers get only the message, but fixing the bug needs the stack trace. */
  #reportBug(name: string, problem: string, cause: unknown): void {
    if (this.#warn === null || this.#reportedBugs.has(name)) return;
    this.#reportedBugs.add(name);
    this.#warn(new QuorateError('function-failed', `${name} ${problem}`, { cause }));
  }
}

/** Whether a collection holds nothing. */
export function isEmpty(collection: Collection): boolean {
  for (const _ of collection.records()) return false;
  return true;
}

function mutatedBytesError(name: string): QuorateError {
  const remedy = 'set the changed value, or use slice() for a copy that is not to be stored';
  return new QuorateError('read-only', `${name} changed a stored Uint8Array in place; ${remedy}`);
}

function unknownCollection(name: string, kind: string): QuorateError {
  const remedy =
    'install the program that the other members have; if you changed the kind of the collection, rename it';
  return new QuorateError(
    'unknown-collection',
    `the state has a ${kind} called ${name}, but this program does not; ${remedy}`,
  );
}
