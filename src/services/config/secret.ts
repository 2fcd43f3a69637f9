import { sharedSymbol } from '../../core/copies.ts';

const REDACTED = '[secret]';

/**
 * Wraps a value so that it is not printed by accident: strings, JSON, logs and `util.inspect` show `[secret]` instead.
 * Create it with {@link secret}.
 */
export class Secret<Value = string> {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('Secret');
  }

  readonly #value: Value;

  /** @internal */
  constructor(value: Value) {
    this.#value = value;
    Object.freeze(this);
  }

  /** Returns the value. Call this where the value is needed, and do not store the result. */
  reveal(): Value {
    return this.#value;
  }

  /** Returns the string `[secret]` instead of the value. */
  toString(): string {
    return REDACTED;
  }

  /** Returns the string `[secret]`, so that JSON never shows the value. */
  toJSON(): string {
    return REDACTED;
  }

  /** What the `console` of Node.js prints. */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return REDACTED;
  }
}

/** Marks a setting as secret. Use it as the last step of the setting's schema: `z.string().transform(secret)`. */
export function secret<Value>(value: Value): Secret<Value> {
  return new Secret(value);
}
