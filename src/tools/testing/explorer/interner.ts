/**
 * Interns the plain data in the model checker's states, so that a state can be stored and compared as a few integers.
 */
import { isBytes } from '../../../core/bytes.ts';
import { QuorateError } from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { isMap, isSet } from '../../../core/realms.ts';
import { TupleTable } from './tuple-table.ts';

/** Type tags, stored as the first word of a compound value's tuple. */
const ARRAY = 0;
const SET = 1;
const MAP = 2;
const BYTES = 3;
/** The first tag for plain objects. Each distinct list of field names gets its own tag. */
const FIRST_SHAPE_TAG = 4;

/** Deeper nesting indicates a cycle, or a value that does not belong in a model. */
const MAX_DEPTH = 64;

/**
 * Assigns equal ids to structurally equal values ("hash consing"). A value's parts are interned first, and a compound
 * value is the tuple of its parts' ids. The order of object fields, `Set` members and `Map` keys does not matter. Equal
 * values share one object, so mutating a returned value corrupts every state that contains it.
 */
export class Interner {
  readonly #freeze: boolean;
  readonly #primitives = new Map<unknown, number>();
  /** Interned objects by identity, so that an object that a model passes on unchanged needs no traversal. */
  readonly #objects = new Map<object, number>();
  readonly #values: unknown[] = [];
  readonly #shapes = new Map<string, number>();
  readonly #compounds = new TupleTable();
  /** The value id of each tuple in `#compounds`. */
  readonly #compoundIds: number[] = [];
  readonly #scratches: Uint32Array[] = [];

  /**
   * @param freeze - whether to freeze values, so that a mutation throws. Frozen arrays are slower in JavaScript engines
   */
  constructor(freeze: boolean) {
    this.#freeze = freeze;
  }

  /** Returns the value with an id. */
  value(id: number): unknown {
    return this.#values[id];
  }

  /**
   * Interns a value, and returns its id.
   *
   * @throws QuorateError with code `not-plain-data` for functions, symbols, class instances and cycles
   */
  id(value: unknown, depth = 0): number {
    if (typeof value !== 'object' || value === null) return this.#primitive(value);
    const existing = this.#objects.get(value);
    if (existing !== undefined) return existing;
    if (depth > MAX_DEPTH) throw notPlain(`nested deeper than ${MAX_DEPTH}`);
    return this.#compound(value, depth);
  }

  #primitive(value: unknown): number {
    const existing = this.#primitives.get(value);
    if (existing !== undefined) return existing;
    if (typeof value === 'function' || typeof value === 'symbol') throw notPlain(`a ${typeof value}`);
    const id = this.#values.push(value) - 1;
    this.#primitives.set(value, id);
    return id;
  }

  #compound(value: object, depth: number): number {
    const length = this.#encode(value, depth);
    const tuples = this.#compounds.size;
    const tuple = this.#compounds.add(this.#scratches[depth]!, length);
    if (tuple < tuples) return this.#compoundIds[tuple]!;
    if (this.#freeze && !ArrayBuffer.isView(value)) Object.freeze(value);
    const id = this.#values.push(value) - 1;
    this.#compoundIds.push(id);
    this.#objects.set(value, id);
    return id;
  }

  /** Writes a compound value's tuple into the scratch buffer for `depth`, and returns its length. */
  #encode(value: object, depth: number): number {
    if (Array.isArray(value)) return this.#list(ARRAY, value, depth);
    if (isSet(value))
      return this.#sortedPairs(
        SET,
        Array.from(value, (member: unknown) => [member]),
        depth,
      );
    if (isMap(value)) return this.#sortedPairs(MAP, Array.from(value), depth);
    if (isBytes(value)) return this.#bytes(value, depth);
    return this.#fields(value as Record<string, unknown>, depth);
  }

  #list(kind: number, items: readonly unknown[], depth: number): number {
    const scratch = this.#scratch(depth, items.length + 1);
    scratch[0] = kind;
    for (let i = 0; i < items.length; i++) scratch[i + 1] = this.id(items[i], depth + 1);
    return items.length + 1;
  }

  #bytes(value: Uint8Array, depth: number): number {
    const scratch = this.#scratch(depth, value.length + 1);
    scratch[0] = BYTES;
    scratch.set(value, 1);
    return value.length + 1;
  }

  /** Encodes members sorted by id. Any order works, as long as equal sets get the same order. */
  #sortedPairs(kind: number, pairs: readonly (readonly unknown[])[], depth: number): number {
    const ids = pairs.map((pair) => pair.map((part) => this.id(part, depth + 1)));
    ids.sort((a, b) => a[0]! - b[0]!);
    const flat = ids.flat();
    const scratch = this.#scratch(depth, flat.length + 1);
    scratch[0] = kind;
    scratch.set(flat, 1);
    return flat.length + 1;
  }

  #fields(value: Record<string, unknown>, depth: number): number {
    if (!isPlain(value)) throw notPlain('an instance of a class');
    const names = Object.keys(value).sort();
    const shapeName = JSON.stringify(names);
    let shape = this.#shapes.get(shapeName);
    if (shape === undefined) this.#shapes.set(shapeName, (shape = FIRST_SHAPE_TAG + this.#shapes.size));
    const scratch = this.#scratch(depth, names.length + 1);
    scratch[0] = shape;
    for (let i = 0; i < names.length; i++) scratch[i + 1] = this.id(value[names[i]!], depth + 1);
    return names.length + 1;
  }

  #scratch(depth: number, minLength: number): Uint32Array {
    const scratch = this.#scratches[depth];
    if (scratch !== undefined && scratch.length >= minLength) return scratch;
    return (this.#scratches[depth] = new Uint32Array(Math.max(16, minLength * 2)));
  }
}

function notPlain(what: string): QuorateError {
  const allowed = 'null, booleans, numbers, strings, bytes, arrays, plain objects, Sets and Maps';
  return new QuorateError('not-plain-data', `a state or message holds ${what}; it must be plain data: ${allowed}`);
}
