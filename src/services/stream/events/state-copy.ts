import { dateAt } from '../../../core/system.ts';
import { kindOf } from './state-text.ts';

/** The approximate memory overhead of an object. */
const OBJECT_BYTES = 16;
/** The approximate memory overhead of each value in an object. */
const VALUE_BYTES = 8;

/**
 * Holds a private deep copy of a state, and hands out further copies. Each copy equals the result of serializing and
 * parsing the state.
 */
export class StateCopy {
  readonly bytes: number;
  readonly #state: unknown;
  /** Whether no object is referenced twice. Such a state is copied several times faster. */
  readonly #isTree: boolean;

  /** @throws NotEncodableError for a function, a symbol or an instance of a class */
  constructor(state: unknown) {
    const copies = new Map<unknown, object>();
    let bytes = 0;
    let isTree = true;
    const copy = (value: unknown): unknown => {
      bytes += VALUE_BYTES + (typeof value === 'string' ? value.length : 0);
      const kind = kindOf(value);
      if (kind === 'primitive') return value;
      const existing = copies.get(value);
      isTree &&= existing === undefined;
      if (existing !== undefined) return existing;
      const clone = SHALLOW_COPY[kind](value as never);
      copies.set(value, clone);
      if (kind === 'Object' || kind === 'bare') for (const name in clone) bytes += name.length;
      return copyChildren(clone, copy);
    };
    this.#state = copy(state);
    this.#isTree = isTree;
    this.bytes = bytes + OBJECT_BYTES * copies.size;
  }

  copy(): unknown {
    return this.#isTree ? copyTree(this.#state) : new StateCopy(this.#state).#state;
  }
}

/** How to copy each kind of container. `bare` is an object without a prototype. */
const SHALLOW_COPY = {
  Object: (value: object): object => ({ ...value }),
  bare: (value: object): object => Object.assign(Object.create(null) as object, value),
  Array: (value: unknown[]): object => [...value],
  Set: (value: Set<unknown>): object => new Set(value),
  Map: (value: Map<unknown, unknown>): object => new Map(value),
  Date: (value: Date): object => dateAt(Number(value)),
};

function copyTree(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const kind =
    Object.getPrototypeOf(value) === Object.prototype ? 'Object' : (kindOf(value) as keyof typeof SHALLOW_COPY);
  return copyChildren(SHALLOW_COPY[kind](value as never), copyTree);
}

/** Turns a shallow copy into a deep copy, in place. */
function copyChildren(container: object, copy: (part: unknown) => unknown): object {
  if (Array.isArray(container)) {
    for (let index = 0; index < container.length; index++) container[index] = copy(container[index]);
  } else if (container instanceof Map || container instanceof Set) {
    const entries: [unknown, unknown][] = [...container.entries()];
    container.clear();
    for (const [key, value] of entries)
      if (container instanceof Map) container.set(copy(key), copy(value));
      else container.add(copy(value));
  } else {
    const fields = container as Record<string, unknown>;
    for (const name of Object.keys(fields)) fields[name] = copy(fields[name]);
  }
  return container;
}
