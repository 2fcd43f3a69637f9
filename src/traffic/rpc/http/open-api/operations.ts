import { ERROR_FIELD } from '../../../http/failed-calls.js';
import { COMMON_CODECS, JSON_TYPE } from '../../codecs.js';
import { streamsInput, streamsOutput, type Method } from '../../contract.js';
import { STATUSES } from '../../status.js';
import { CONNECT_TIMEOUT, STREAM_TYPES, UNARY_TYPES, VERSION } from '../connect/wire.js';
import { LINES_TYPE } from '../lines.js';
import { MAX_TIMEOUT, TIMEOUT } from '../wire.js';
import { schemaNamed, type Part } from './components.js';

/** A method, with the schemas of its values. */
interface Described {
  readonly service: string;
  readonly name: string;
  readonly method: Method;
  /** `undefined` if the method takes no input. */
  readonly input: Part | undefined;
  readonly output: Part;
}

const TEXT = { type: 'string' };

function objectOf(required: Part, optional: Part = {}): Part {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } };
}

const [ERROR, CONNECT_ERROR] = ['quorate.Error', 'connect.Error'];

/** The error schemas, by component name. */
export function errorSchemas(): Part {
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
export function ownOperations(described: Described): Part {
  const { method, input, output } = described;
  const line = {
    oneOf: [
      objectOf({ result: output }),
      objectOf({ end: { type: 'integer', minimum: 0 } }),
      objectOf({ error: schemaNamed(ERROR) }),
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
    parameters: [timeout(TIMEOUT)],
    requestBody: request,
    responses: { 200: answer, default: refusal(inCommonTypes(schemaNamed(ERROR))) },
  };
  return {
    post: { ...named(described), ...operation },
    put: { ...named(described, '-put'), description: 'The same as POST, for `curl -T`.', ...operation },
  };
}

/** A method's operations in the Connect protocol, by HTTP method. */
export function connectOperations(described: Described, allowsGet: boolean): Part {
  const { method, input = {}, output } = described;
  const isUnary = method.stream === 'none';
  const start = isUnary ? UNARY_TYPES : STREAM_TYPES;
  const inBoth = (schema: Part): Part => ({ [`${start}json`]: { schema }, [`${start}proto`]: {} });
  const framed =
    'Messages of Connect, each after a byte of flags and four bytes of length; the schema is that of one message.';
  const ended = `${framed} The last one has the flags 2, and is JSON with the optional fields \`error\` and \`metadata\`.`;
  const responses = {
    200: { description: isUnary ? 'The output.' : ended, content: inBoth(output) },
    default: refusal({ [JSON_TYPE]: { schema: schemaNamed(CONNECT_ERROR) } }),
  };
  const post = {
    ...named(described),
    parameters: [{ name: VERSION, in: 'header', required: true, schema: only('1') }, timeout(CONNECT_TIMEOUT)],
    requestBody: { required: true, description: isUnary ? undefined : framed, content: inBoth(input) },
    responses,
  };
  const query = [
    { name: 'connect', schema: only('v1') },
    { name: 'encoding', schema: only('json') },
    { name: 'message', content: { [JSON_TYPE]: { schema: input } } },
  ];
  const parameters = [...query.map((one) => ({ ...one, in: 'query', required: true })), timeout(CONNECT_TIMEOUT)];
  return { post, get: allowsGet ? { ...named(described, '-get'), parameters, responses } : undefined };
}

function named({ service, name, method }: Described, suffix = ''): Part {
  return { operationId: `${service}.${name}${suffix}`, tags: [service], 'x-idempotent': method.idempotent };
}

function only(value: string): Part {
  return { ...TEXT, enum: [value], default: value };
}

function inCommonTypes(schema: Part): Part {
  return Object.fromEntries([...COMMON_CODECS.keys()].map((type) => [type, { schema }]));
}

function timeout(name: string): Part {
  const description = 'How long the caller waits, in milliseconds. Without it there is no limit.';
  return { name, in: 'header', description, schema: { type: 'integer', minimum: 0, maximum: MAX_TIMEOUT } };
}

function refusal(content: Part): Part {
  const headers = {
    [ERROR_FIELD]: { description: 'The code and the outcome, such as `overloaded; failed`.', schema: TEXT },
    'retry-after': { description: 'How long to wait, in seconds, if that is known.', schema: { type: 'integer' } },
    'www-authenticate': { description: 'How to authenticate, with the status 401.', schema: TEXT },
  };
  return { description: 'An error, with a status from 400 up.', headers, content };
}
