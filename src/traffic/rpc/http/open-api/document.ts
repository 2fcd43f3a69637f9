import { InvalidOptionError } from '../../../../core/errors.ts';
import { checkList, checkOptionKeys } from '../../../../core/options.ts';
import { reasonOf } from '../../../../core/reason.ts';
import { isUnchecked, isNoInput, isNoOutput, type AnySchema, type ServiceDefinition } from '../../contract.ts';
import { toJsonText } from '../../json.ts';
import type { Implementation } from '../../routes.ts';
import { allowsGet } from '../connect/wire.ts';
import { checkPrefix } from '../serving.ts';
import { Components, type OpenApiObject } from './components.ts';
import { connectOperations, errorSchemas, nativeOperations } from './operations.ts';

/** Options of {@link openApiOf}. */
export interface OpenApiOptions {
  /** The name of your API. */
  readonly title: string;
  /** The version of your API, such as `1.4.0`. */
  readonly version: string;
  /** A description of your API, in Markdown. @defaultValue none */
  readonly description?: string;
  /** The path prefix as clients see it, such as `/api`. @defaultValue `''` */
  readonly prefix?: string;
  /**
   * The base URLs of your API, such as `['https://shop.example']`.
   *
   * @defaultValue none: OpenAPI tools then use the origin that serves the document
   */
  readonly servers?: Iterable<string>;
  /**
   * Converts a schema to the JSON Schema (draft 2020-12) of the values that it accepts. Return `undefined` to use the
   * default conversion, or `{}` to allow any value. The argument `name` identifies the schema, for example
   * `stock.reserve.input`. For an output, describe the schema's result instead.
   *
   * @defaultValue a conversion through the Standard JSON Schema interface, which zod 4 supports
   */
  readonly toJsonSchema?: (schema: AnySchema, name: string) => object | undefined;
}

/** An OpenAPI 3.1 document as plain data. You can change it, and serve it as JSON. */
export interface OpenApiDocument {
  openapi: string;
  info: { title: string; version: string; description?: string };
  servers?: { url: string }[];
  /** The operations, by path and HTTP method. */
  paths: Record<string, Record<string, Record<string, unknown>>>;
  components: { schemas: Record<string, Record<string, unknown>> };
}

/**
 * Creates an OpenAPI 3.1 document for services that `httpHandler` serves. A service from a `.proto` file is described
 * as a Connect API. The document does not cover middleware, such as authentication.
 *
 * Schemas and their `$defs` become components, such as `math.sum.input`, and may be recursive. Outputs are described as
 * handlers return them. Add `security` and your own error codes to the document yourself.
 *
 * A method from `defineService` has POST and PUT at `/service/method`, in JSON and MessagePack, with the header
 * `timeout-ms`. A stream is `application/x-ndjson`, with the schema of one line. Errors are the response `default`, and
 * `x-idempotent` says whether a method may be retried.
 *
 * A method without input has no request body. A Connect method has ProtoJSON schemas, and also GET where that is
 * allowed.
 *
 * @param services - results of `defineService`, `protobufService` or `implement`
 * @throws InvalidOptionError if an option is invalid, or if schemas cannot be converted to JSON Schema. The message
 * lists those schemas
 */
export function openApiOf(
  services: Iterable<ServiceDefinition | Implementation>,
  options: OpenApiOptions,
): OpenApiDocument {
  const { info, servers, prefix, toJsonSchema } = checkOpenApiOptions(options);
  const components = new Components(errorSchemas());
  const problems = new Map<string, string>();
  const describe = (schema: AnySchema, name: string, isParsed = false): OpenApiObject => {
    try {
      return components.add(name, cloneJson(toJsonSchema?.(schema, name) ?? jsonSchemaOf(schema, isParsed)));
    } catch (error) {
      problems.set(name, reasonOf(error));
      return {};
    }
  };
  const paths: OpenApiObject = {};
  for (const { name: service, methods, codec } of [...services].map(definitionOf)) {
    for (const [name, method] of Object.entries(methods)) {
      const input = isNoInput(method.input) ? undefined : describe(method.input, `${service}.${name}.input`);
      const output = isNoOutput(method.output)
        ? { type: 'null' }
        : describe(method.output, `${service}.${name}.output`, true);
      const described = { service, name, method, input, output };
      const protobuf = codec?.of(service, name);
      const path = `${prefix}/${protobuf?.path ?? `${service}/${name}`}`;
      if (path in paths) throw new InvalidOptionError('services', path, 'listed only once');
      paths[path] =
        protobuf?.path === undefined
          ? nativeOperations(described)
          : connectOperations(described, allowsGet(method.stream, protobuf));
    }
  }
  if (problems.size > 0) throw conversionError(problems);
  return cloneJson({ openapi: '3.1.0', info, servers, paths, components: { schemas: components.all() } }) as never;
}

function checkOpenApiOptions(options: OpenApiOptions): Pick<OpenApiOptions, 'toJsonSchema'> & {
  info: OpenApiObject;
  servers: OpenApiObject[] | undefined;
  prefix: string;
} {
  const { title, version, description, servers, toJsonSchema } = options;
  checkOptionKeys('openApiOf', options, 'title version description prefix servers toJsonSchema');
  const info = { title: checkString('title', title), version: checkString('version', version) };
  return {
    info: description === undefined ? info : { ...info, description: checkString('description', description) },
    servers:
      servers && checkList('servers', servers, 'URLs').map((url) => ({ url: checkString('a URL in servers', url) })),
    prefix: checkPrefix(options.prefix),
    ...(toJsonSchema !== undefined && { toJsonSchema }),
  };
}

function checkString(option: string, text: unknown): string {
  if (typeof text === 'string' && text !== '') return text;
  throw new InvalidOptionError(option, text, 'a non-empty string');
}

function definitionOf(entry: ServiceDefinition | Implementation): ServiceDefinition {
  return 'service' in entry ? entry.service : entry;
}

/** The Standard JSON Schema extension of a schema. */
interface Convertible {
  readonly jsonSchema?: Readonly<Record<'input' | 'output', (options: { readonly target: string }) => object>>;
}

/**
 * Converts a schema to JSON Schema. It describes the value on the wire: the schema's result if the sender has parsed
 * the value, and otherwise what the schema accepts.
 */
function jsonSchemaOf(schema: AnySchema, isParsed: boolean): object {
  const { jsonSchema, vendor } = schema['~standard'] as AnySchema['~standard'] & Convertible;
  if (jsonSchema !== undefined) return jsonSchema[isParsed ? 'output' : 'input']({ target: 'draft-2020-12' });
  throw new TypeError(
    isUnchecked(schema)
      ? 'type<T>() is known only to the compiler'
      : `this schema of ${vendor} lacks Standard JSON Schema`,
  );
}

/** Deep-copies a value through JSON. @throws if the value cannot be serialised */
function cloneJson(value: object): OpenApiObject {
  const copy: unknown = JSON.parse(toJsonText(value));
  if (typeof copy === 'object' && copy !== null && !Array.isArray(copy)) return copy as OpenApiObject;
  throw new TypeError('its JSON Schema is not an object');
}

function conversionError(problems: ReadonlyMap<string, string>): Error {
  const error = new InvalidOptionError('services', [...problems.keys()], 'described by JSON Schema');
  const list = [...problems].map(([name, reason]) => `\n- ${name}: ${reason}`).join('');
  error.message = `these schemas cannot be converted to JSON Schema; change them, or use the option toJsonSchema:${list}`;
  return error;
}
