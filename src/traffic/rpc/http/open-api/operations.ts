/**
 * Builds the OpenAPI operations that describe an RPC method, in quorate's native HTTP protocol or in the Connect
 * protocol.
 */
import { ERROR_FIELD } from '../../../http/failed-calls.ts';
import { COMMON_CODECS, JSON_TYPE } from '../../codecs.ts';
import { streamsInput, streamsOutput, type Method } from '../../contract.ts';
import { STATUSES } from '../../status.ts';
import { CONNECT_TIMEOUT_HEADER, STREAM_TYPES, UNARY_TYPES, VERSION_HEADER } from '../connect/wire.ts';
import { LINES_TYPE } from '../lines.ts';
import { MAX_TIMEOUT, TIMEOUT_HEADER } from '../wire.ts';
import { schemaRef, type OpenApiObject } from './components.ts';

/** A method, with the schemas of its values. */
interface MethodDescription {
  readonly service: string;
  readonly name: string;
  readonly method: Method;
  /** `undefined` if the method takes no input. */
  readonly input: OpenApiObject | undefined;
  readonly output: OpenApiObject;
}

const TEXT = { type: 'string' };

function objectOf(required: OpenApiObject, optional: OpenApiObject = {}): OpenApiObject {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } };
}

const [ERROR, CONNECT_ERROR] = ['quorate.Error', 'connect.Error'];

/** The error schemas, by component name. */
export function errorSchemas(): OpenApiObject {
  const outcome = {
    enum: ['failed', 'unknown'],
    description: '`failed`: the call had no effect. `unknown`: it may have had one.',
  };
  const retryAfterMs = { type: 'number', minimum: 0, description: 'How long to wait before the next attempt.' };
  const detail = objectOf({
    type: TEXT,
    value: { ...TEXT, description: 'A Protobuf message, in base64 without padding.' },
  });
  const details = {
    type: 'array',
    items: detail,
    description: 'A `google.rpc.ErrorInfo` has the exact code and the outcome.',
  };
  return {
    [ERROR]: objectOf({ code: TEXT, message: TEXT, outcome }, { details: {}, retryAfterMs }),
    [CONNECT_ERROR]: objectOf({ code: { enum: STATUSES.slice(1).map(([name]) => name) }, message: TEXT, details }),
  };
}

/** A method's operations in the native protocol, by HTTP method. */
export function nativeOperations(described: MethodDescription): OpenApiObject {
  const { method, input, output } = described;
  const line = {
    oneOf: [
      objectOf({ result: output }),
      objectOf({ end: { type: 'integer', minimum: 0 } }),
      objectOf({ error: schemaRef(ERROR) }),
    ],
  };
  const lines = 'A line of JSON for each item; the schema is that of one line. Empty lines mean nothing.';
  const request = streamsInput(method.stream)
    ? { required: true, description: lines, content: { [LINES_TYPE]: { schema: input ?? {} } } }
    : input && { required: true, content: inCommonTypes(input) };
  const answer = streamsOutput(method.stream)
    ? {
        description: `${lines} The last line is \`end\` with the count of items, or \`error\`. Without it, the stream was cut.`,
        content: { [LINES_TYPE]: { schema: line } },
      }
    : { description: 'The output.', content: inCommonTypes(output) };
  const operation = {
    parameters: [timeoutHeader(TIMEOUT_HEADER)],
    requestBody: request,
    responses: { 200: answer, default: errorResponse(inCommonTypes(schemaRef(ERROR))) },
  };
  return {
    post: { ...operationInfo(described), ...operation },
    put: { ...operationInfo(described, '-put'), description: 'The same as POST, for `curl -T`.', ...operation },
  };
}

/** A method's operations in the Connect protocol, by HTTP method. */
export function connectOperations(described: MethodDescription, allowsGet: boolean): OpenApiObject {
  const { method, input = {}, output } = described;
  const isUnary = method.stream === 'none';
  const typePrefix = isUnary ? UNARY_TYPES : STREAM_TYPES;
  const contentOf = (schema: OpenApiObject): OpenApiObject => ({
    [`${typePrefix}json`]: { schema },
    [`${typePrefix}proto`]: {},
  });
  const framingDescription =
    'Messages of Connect, each after a byte of flags and four bytes of length; the schema is that of one message.';
  const streamDescription = `${framingDescription} The last one has the flags 2, and is JSON with the optional fields \`error\` and \`metadata\`.`;
  const responses = {
    200: { description: isUnary ? 'The output.' : streamDescription, content: contentOf(output) },
    default: errorResponse({ [JSON_TYPE]: { schema: schemaRef(CONNECT_ERROR) } }),
  };
  const post = {
    ...operationInfo(described),
    parameters: [
      { name: VERSION_HEADER, in: 'header', required: true, schema: constantSchema('1') },
      timeoutHeader(CONNECT_TIMEOUT_HEADER),
    ],
    requestBody: { required: true, description: isUnary ? undefined : framingDescription, content: contentOf(input) },
    responses,
  };
  const query = [
    { name: 'connect', schema: constantSchema('v1') },
    { name: 'encoding', schema: constantSchema('json') },
    { name: 'message', content: { [JSON_TYPE]: { schema: input } } },
  ];
  const parameters = [
    ...query.map((parameter) => ({ ...parameter, in: 'query', required: true })),
    timeoutHeader(CONNECT_TIMEOUT_HEADER),
  ];
  return { post, get: allowsGet ? { ...operationInfo(described, '-get'), parameters, responses } : undefined };
}

function operationInfo({ service, name, method }: MethodDescription, suffix = ''): OpenApiObject {
  return { operationId: `${service}.${name}${suffix}`, tags: [service], 'x-idempotent': method.idempotent };
}

function constantSchema(value: string): OpenApiObject {
  return { ...TEXT, enum: [value], default: value };
}

function inCommonTypes(schema: OpenApiObject): OpenApiObject {
  return Object.fromEntries([...COMMON_CODECS.keys()].map((type) => [type, { schema }]));
}

function timeoutHeader(name: string): OpenApiObject {
  const description = 'How long the caller waits, in milliseconds. Without it there is no limit.';
  return { name, in: 'header', description, schema: { type: 'integer', minimum: 0, maximum: MAX_TIMEOUT } };
}

function errorResponse(content: OpenApiObject): OpenApiObject {
  const headers = {
    [ERROR_FIELD]: { description: 'The code and the outcome, such as `overloaded; failed`.', schema: TEXT },
    'retry-after': { description: 'How long to wait, in seconds, if that is known.', schema: { type: 'integer' } },
    'www-authenticate': { description: 'How to authenticate, with the status 401.', schema: TEXT },
  };
  return { description: 'An error, with a status from 400 up.', headers, content };
}
