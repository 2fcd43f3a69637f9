const TEXT = '[secret]';

/**
 * A value that is never shown by accident: texts, JSON, logs and `util.inspect` have `[secret]` in its place. Make it with
 * {@link secret}.
 */
export class Secret<Value = string> {
  readonly #value: Value;

  /** @internal */
  constructor(value: Value) {
    this.#value = value;
    Object.freeze(this);
  }

  /** The value itself. Call it where it is used, and do not keep what it returns. */
  reveal(): Value {
    return this.#value;
  }

  /** `[secret]`. */
  toString(): string {
    return TEXT;
  }

  /** `[secret]`. */
  toJSON(): string {
    return TEXT;
  }

  /** What the `console` of Node.js prints. */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return TEXT;
  }
}

/** Marks a setting as secret, at the end of its part of the schema: `z.string().transform(secret)`. */
export function secret<Value>(value: Value): Secret<Value> {
  return new Secret(value);
}
