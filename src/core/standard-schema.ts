import { InvalidOptionError } from './errors.ts';

/**
 * A schema of any library that follows Standard Schema, version 1 (https://standardschema.dev): zod, valibot, arktype
 * and others.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    /** Validates a value, synchronously or asynchronously. */
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** Only for the type checker. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The result of validation: the value, possibly converted, or a list of issues. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One thing that is wrong with a value. */
export interface SchemaIssue {
  readonly message: string;
  /** The path to the invalid field, outermost key first. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The input type of a schema. */
export type SchemaInput<Schema> = Schema extends StandardSchema<infer Input, infer _> ? Input : never;

/** The output type of a schema. */
export type SchemaOutput<Schema> = Schema extends StandardSchema<infer _, infer Output> ? Output : never;

/** Checks that an option follows Standard Schema, version 1, and returns it. @throws InvalidOptionError */
export function checkSchema<Schema extends StandardSchema>(option: string, schema: Schema): Schema {
  // Do not require an object here: in some libraries, schemas are functions.
  const standard = (schema as Partial<Schema> | null | undefined)?.['~standard'];
  if (standard?.version === 1 && typeof standard.validate === 'function') return schema;
  throw new InvalidOptionError(
    option,
    schema,
    'a schema that follows Standard Schema 1, such as one of zod or valibot',
  );
}

/** Formats validation issues as one line, each with its field: `items[2].price: must be a number; name: is missing`. */
export function describeIssues(issues: readonly SchemaIssue[]): string {
  return issues.map(({ path, message }) => (path?.length ? `${pathText(path)}: ${message}` : message)).join('; ');
}

function pathText(path: NonNullable<SchemaIssue['path']>): string {
  const keys = path.map((part) => (typeof part === 'object' ? part.key : part));
  return keys.reduce<string>((text, key) => {
    if (typeof key === 'number') return `${text}[${key}]`;
    return text === '' ? String(key) : `${text}.${String(key)}`;
  }, '');
}
