/** Describes why an operation does not have the form that a model expects. */
export interface Mistake {
  /** The part of the operation that is malformed, such as `output` or `input.key`. */
  readonly part: string;
  readonly value: unknown;
  /** The form that the model expects, for the error message. */
  readonly allowed: string;
}

type Fields = Readonly<Record<string, unknown>>;
type Check = (input: Fields, output: unknown) => Mistake | null;

/** Finds what is wrong with operations whose input says in `op` what they are. */
export function mistakesBy(
  allowed: string,
  checks: Readonly<Record<string, Check>>,
): (input: unknown, output: unknown) => Mistake | null {
  return (input, output) => {
    const fields = Object(input) as Fields; // also of what is no object
    const { op } = fields;
    if (typeof op === 'string' && Object.hasOwn(checks, op)) return checks[op]!(fields, output);
    return { part: 'input.op', value: op, allowed };
  };
}

/** For operations of which nothing can be wrong, since what they return says nothing. */
export const anything: Check = () => null;

/** For operations that return something of a certain form; `undefined` says nothing, and always fits. */
export function returning(allowed: string, fits: (output: unknown) => boolean): Check {
  return (_, output) => (output === undefined || fits(output) ? null : { part: 'output', value: output, allowed });
}

/** For operations whose input has a name in a field. */
export function naming(field: string, check: Check): Check {
  return (input, output) => {
    const value = input[field];
    if (typeof value === 'string' || typeof value === 'number') return check(input, output);
    return { part: `input.${field}`, value, allowed: 'a string' };
  };
}

/** Whether a value is an object that has this field. */
export function hasField(value: unknown, field: string): boolean {
  return typeof value === 'object' && value !== null && field in value;
}
