import { isBytes } from '../../core/bytes.ts';

/**
 * The budget of guarded fields for each command function, across all its calls. Guarding a field costs about a
 * microsecond, so only the first calls are checked.
 */
const GUARDED_FIELDS = 2000;

/**
 * Detects commands that mutate stored values. Outside strict mode, JavaScript ignores an assignment to a frozen object.
 * So the first calls of a command read copies whose setters throw. A `Proxy` would also notice new fields, but
 * `structuredClone` refuses it.
 */
export class WriteGuard {
  readonly #copies = new WeakMap<object, object>();
  #fieldsLeft = GUARDED_FIELDS;

  /** Returns a cached guarded copy, or the value itself once the budget is used up. */
  guarded<V>(value: V): V {
    if (typeof value !== 'object' || value === null || isBytes(value)) return value;
    if (this.#fieldsLeft > 0 && !this.#copies.has(value)) this.#copies.set(value, this.#copy(value));
    return (this.#copies.get(value) ?? value) as V;
  }

  #copy(value: object): object {
    const fields: [string, unknown][] = Object.entries(value);
    this.#fieldsLeft -= fields.length;
    if (fields.length > GUARDED_FIELDS) return value;
    const copy = Array.isArray(value) ? [] : {};
    for (const [name, field] of fields) {
      const set = (): never => {
        this.#fieldsLeft = GUARDED_FIELDS; // refill the budget, so that this command keeps being checked
        throw new TypeError(`Cannot assign to read only property '${name}'`);
      };
      Object.defineProperty(copy, name, { enumerable: true, get: () => this.guarded(field), set });
    }
    Object.defineProperty(copy, Symbol.for('nodejs.util.inspect.custom'), { value: () => value });
    return Object.freeze(copy);
  }
}
