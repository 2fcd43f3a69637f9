/**
 * Hand-written Protobuf descriptors of the standard `.proto` files that every gRPC server uses: reflection, health and
 * error details. The reflection service sends them to clients.
 */
import {
  camelCase,
  mapEntry,
  OPTIONAL,
  REPEATED,
  typeNumber,
  type Descriptor,
} from '../protobuf/descriptors/format.ts';
import type { Fields } from '../protobuf/messages.ts';

/** A Protobuf field: its number, its type, and optionally `repeated` or the name of the oneof that contains it. */
type Declaration = readonly [number: number, type: string, kind?: string];

type Messages = Readonly<Record<string, Readonly<Record<string, Declaration>>>>;

const [REQUEST_ONEOF, RESPONSE_ONEOF] = ['message_request', 'message_response'];

/** The reflection messages, which are identical in v1 and v1alpha. */
const REFLECTION: Messages = {
  ServerReflectionRequest: {
    host: [1, 'string'],
    file_by_filename: [3, 'string', REQUEST_ONEOF],
    file_containing_symbol: [4, 'string', REQUEST_ONEOF],
    file_containing_extension: [5, 'ExtensionRequest', REQUEST_ONEOF],
    all_extension_numbers_of_type: [6, 'string', REQUEST_ONEOF],
    list_services: [7, 'string', REQUEST_ONEOF],
  },
  ExtensionRequest: { containing_type: [1, 'string'], extension_number: [2, 'int32'] },
  ServerReflectionResponse: {
    valid_host: [1, 'string'],
    original_request: [2, 'ServerReflectionRequest'],
    file_descriptor_response: [4, 'FileDescriptorResponse', RESPONSE_ONEOF],
    all_extension_numbers_response: [5, 'ExtensionNumberResponse', RESPONSE_ONEOF],
    list_services_response: [6, 'ListServiceResponse', RESPONSE_ONEOF],
    error_response: [7, 'ErrorResponse', RESPONSE_ONEOF],
  },
  FileDescriptorResponse: { file_descriptor_proto: [1, 'bytes', 'repeated'] },
  ExtensionNumberResponse: { base_type_name: [1, 'string'], extension_number: [2, 'int32', 'repeated'] },
  ListServiceResponse: { service: [1, 'ServiceResponse', 'repeated'] },
  ServiceResponse: { name: [1, 'string'] },
  ErrorResponse: { error_code: [1, 'int32'], error_message: [2, 'string'] },
};

/** A reflection message's fields in the format of `messageCodec`, with camelCase names. */
export function reflectionFields(message: string): Fields {
  const fields = Object.entries(REFLECTION[message]!).map(([name, [number, type, kind]]) => [
    camelCase(name),
    [number, type in REFLECTION ? reflectionFields(type) : type, kind === 'repeated' ? kind : undefined],
  ]);
  return Object.fromEntries(fields) as Fields;
}

/**
 * Builds the file descriptor of the reflection service.
 *
 * @param scope - the package, such as `grpc.reflection.v1`
 */
export function reflectionFile(scope: string): Descriptor {
  const info = rpc(scope, 'ServerReflectionInfo', 'ServerReflection');
  const service = { name: 'ServerReflection', method: [{ ...info, clientStreaming: true, serverStreaming: true }] };
  const messageType = Object.entries(REFLECTION).map(([name, fields]) => message(scope, name, fields));
  const name = `${scope.replaceAll('.', '/')}/reflection.proto`;
  return { name, package: scope, syntax: 'proto3', messageType, service: [service] };
}

/** The file descriptor of the service in `health.ts`. */
export function healthFile(): Descriptor {
  const scope = 'grpc.health.v1';
  const value = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'].map((name, number) => ({ name, number }));
  const answer = message(scope, 'HealthCheckResponse', { status: [1, 'HealthCheckResponse.ServingStatus'] });
  const entry = mapEntry('statuses', typeOf(scope, 'string'), typeOf(scope, answer.name));
  const list = message(scope, 'HealthListResponse', { statuses: [1, `HealthListResponse.${entry.name}`, 'repeated'] });
  const messageType = [
    message(scope, 'HealthCheckRequest', { service: [1, 'string'] }),
    {
      ...answer,
      field: [{ ...answer.field[0]!, type: typeNumber('enum') }],
      enumType: [{ name: 'ServingStatus', value }],
    },
    message(scope, 'HealthListRequest', {}),
    { ...list, nestedType: [entry] },
  ];
  const watch = { ...rpc(scope, 'Watch', 'HealthCheck'), serverStreaming: true };
  const method = [rpc(scope, 'Check', 'HealthCheck'), rpc(scope, 'List', 'HealthList'), watch];
  const service = [{ name: 'Health', method }];
  return { name: 'grpc/health/v1/health.proto', package: scope, syntax: 'proto3', messageType, service };
}

/**
 * Builds the file descriptors of the error details that `status.ts` sends. Without them, tools such as grpcurl show
 * those details as raw bytes.
 */
export function errorDetailsFiles(): Descriptor[] {
  const duration: Descriptor = {
    name: 'google/protobuf/duration.proto',
    package: 'google.protobuf',
    syntax: 'proto3',
    messageType: [message('google.protobuf', 'Duration', { seconds: [1, 'int64'], nanos: [2, 'int32'] })],
  };
  const scope = 'google.rpc';
  const entry = mapEntry('metadata', typeOf(scope, 'string'), typeOf(scope, 'string'));
  const info = message(scope, 'ErrorInfo', {
    reason: [1, 'string'],
    domain: [2, 'string'],
    metadata: [3, `ErrorInfo.${entry.name}`, 'repeated'],
  });
  const retry = message('google.protobuf', 'RetryInfo', { retry_delay: [1, 'Duration'] });
  const messageType = [{ ...info, nestedType: [entry] }, retry];
  const name = 'google/rpc/error_details.proto';
  return [duration, { name, package: scope, dependency: [duration.name], syntax: 'proto3', messageType }];
}

/** Builds a method descriptor. @param stem - the common prefix of the request and response type names */
function rpc(scope: string, name: string, stem: string): { name: string; inputType: string; outputType: string } {
  return { name, inputType: `.${scope}.${stem}Request`, outputType: `.${scope}.${stem}Response` };
}

/** Builds a message descriptor with at most one oneof. @param scope - the package of its fields' message types */
function message(scope: string, name: string, fields: Messages[string]): Descriptor & { field: object[] } {
  const oneof = Object.values(fields).find(([, , kind = 'repeated']) => kind !== 'repeated')?.[2];
  const field = Object.entries(fields).map(([key, [number, type, kind]]) => ({
    name: key,
    jsonName: camelCase(key),
    number,
    label: kind === 'repeated' ? REPEATED : OPTIONAL,
    ...typeOf(scope, type),
    ...(oneof !== undefined && kind === oneof && { oneofIndex: 0 }),
  }));
  return { name, field, oneofDecl: oneof === undefined ? [] : [{ name: oneof }] };
}

function typeOf(scope: string, type: string): object {
  return typeNumber(type) > 0
    ? { type: typeNumber(type) }
    : { type: typeNumber('message'), typeName: `.${scope}.${type}` };
}
