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

/** Creates a validator that selects a check by the input's `op` field. */
export function validateByOp(
  allowed: string,
  checks: Readonly<Record<string, Check>>,
): (input: unknown, output: unknown) => Mistake | null {
  return (input, output) => {
    const fields = Object(input) as Fields; // also works for primitives
    const { op } = fields;
    if (typeof op === 'string' && Object.hasOwn(checks, op)) return checks[op]!(fields, output);
    return { part: 'input.op', value: op, allowed };
  };
}

/** Accepts any operation. For operations whose output is ignored. */
export const acceptAny: Check = () => null;

/** Checks the shape of the output. `undefined` means that the output is unknown, and always passes. */
export function expectOutput(allowed: string, isValid: (output: unknown) => boolean): Check {
  return (_, output) => (output === undefined || isValid(output) ? null : { part: 'output', value: output, allowed });
}

/** Checks that a field of the input is a string or a number, and then runs `check`. */
export function expectName(field: string, check: Check): Check {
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
