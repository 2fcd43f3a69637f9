import { describeIssues, type Outcome, type SchemaIssue, type SchemaResult } from '../core/index.js';
import { RequestError } from '../host/index.js';
import { isPromise } from '../host/internal.js';
import { isUnchecked, type AnySchema } from './contract.js';

/** Where a value arrives. */
type Side = 'input' | 'output';

/**
 * The value that a schema makes of another: at once when the schema answers at once.
 *
 * @throws RequestError with code `invalid-input`, outcome `failed`, or `invalid-output`, outcome `unknown`
 */
export function checkValue(
  schema: AnySchema,
  value: unknown,
  side: Side,
  outcome: Outcome = side === 'input' ? 'failed' : 'unknown',
): unknown {
  const result: unknown = schema['~standard'].validate(value);
  if (isPromise(result)) return result.then((later) => valueOf(later as SchemaResult<unknown>, side, outcome));
  return valueOf(result as SchemaResult<unknown>, side, outcome);
}

/** The items of a stream, each as its schema gives it. When one is refused, the handler has begun with those before. */
export async function* checkedItems(
  items: AsyncIterable<unknown>,
  schema: AnySchema,
  side: Side = 'input',
): AsyncGenerator<unknown, void, undefined> {
  for await (const item of items) yield isUnchecked(schema) ? item : await checkValue(schema, item, side, 'unknown');
}

function valueOf(result: SchemaResult<unknown>, side: Side, outcome: Outcome): unknown {
  if (result.issues === undefined) return result.value;
  const { issues } = result;
  throw new RequestError(`invalid-${side}`, `the ${side} of the call is wrong: ${describeIssues(issues)}`, {
    outcome,
    details: { issues: issues.map(plainIssue) },
  });
}

function plainIssue({ message, path = [] }: SchemaIssue): object {
  const keys = path.map((part) => (typeof part === 'object' ? part.key : part));
  return { message, path: keys.map((key) => (typeof key === 'symbol' ? String(key) : key)) };
}
