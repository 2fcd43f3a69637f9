import protobuf from 'protobufjs';
import { defineService, implement, method, protobufService, rpcServer, type } from '../../../../src/entries/rpc.ts';
import type { Handlers, RpcServerOptions } from '../../../../src/entries/rpc.ts';
import { httpHandler, type HttpHandlerOptions } from '../../../../src/entries/rpc/http.ts';
import { envelope, EnvelopeReader, type Envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import type { ConnectError } from '../../../../src/traffic/rpc/http/connect/wire.ts';
import { errorOfStatus, STATUSES } from '../../../../src/traffic/rpc/status.ts';

const any = { input: type<unknown>(), output: type<unknown>() };

export const echo = defineService('echo', {
  one: method({ ...any, idempotent: true }),
  none: method(),
  down: method({ ...any, stream: 'server' }),
  up: method({ ...any, stream: 'client' }),
  both: method({ ...any, stream: 'both' }),
});

export const stock = protobufService(
  protobuf.parse(`
    syntax = "proto3";
    package shop;
    message Item { string name = 1; int64 in_stock = 2; }
    service Stock {
      rpc Get(Item) returns (Item) { option idempotency_level = NO_SIDE_EFFECTS; }
      rpc Put(Item) returns (Item) { option idempotency_level = IDEMPOTENT; }
      rpc Watch(Item) returns (stream Item) { option idempotency_level = NO_SIDE_EFFECTS; }
    }`).root,
  'shop.Stock',
);

export type EchoHandlers = Partial<Handlers<typeof echo.methods>>;

const echoing: Required<EchoHandlers> = {
  one: (input) => input,
  none() {},
  down: (items) => items as unknown[],
  async up(items) {
    const all = [];
    for await (const item of items) all.push(item);
    return all;
  },
  both: (items) => items,
};

type Body = Uint8Array | string | ReadableStream<Uint8Array> | null;

/** Creates an HTTP handler, and helpers that call it without a network. */
export function scene(
  handlers: EchoHandlers = {},
  options: HttpHandlerOptions = {},
  rpc: Partial<RpcServerOptions> = {},
) {
  const errors: unknown[] = [];
  const onError = (error: unknown) => void errors.push(error);
  const same = (item: unknown) => item;
  const services = [
    implement(echo, { ...echoing, ...handlers }),
    implement(stock, { get: same, put: same, watch: () => [] }),
  ];
  const server = rpcServer({ services, onError, ...rpc });
  const handler = httpHandler(server, { onError, ...options });
  const send = (path: string, body: Body, headers: Record<string, string>, more: RequestInit = {}) =>
    handler(
      new Request(`http://api/${path}`, { method: 'POST', body, headers, duplex: 'half', ...more } as RequestInit),
    );
  const unary = (path: string, body: Body, headers = {}, more?: RequestInit) =>
    send(path, body, { 'content-type': 'application/json', 'connect-protocol-version': '1', ...headers }, more);
  const stream = (path: string, body: Body, headers = {}, more?: RequestInit) =>
    send(path, body, { 'content-type': 'application/connect+json', ...headers }, more);
  return { server, handler, errors, send, unary, stream };
}

/** Encodes values as the enveloped messages of a stream. */
export function messages(...values: unknown[]): Uint8Array {
  return Buffer.concat(values.map((value) => envelope(0, Buffer.from(JSON.stringify(value)))));
}

/** Creates a body that yields these chunks and then stays open. */
export function openBody(...chunks: Uint8Array[]) {
  const state = { isCancelled: false };
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => chunks.forEach((chunk) => controller.enqueue(chunk)),
    cancel: () => void (state.isCancelled = true),
  });
  return { body, state };
}

/** Converts a Connect error to the error that a quorate client would throw. */
function toQuorateError({ code, message, details }: ConnectError, path: string) {
  const decoded = details.map(({ type, value }) => ({ type, value: Buffer.from(value, 'base64') }));
  return errorOfStatus({ code: STATUSES.findIndex(([name]) => name === code), message, details: decoded }, path);
}

/** Parses a unary error response. */
export async function refusalOf(answered: Response | Promise<Response>, path = 'echo/one') {
  const response = await answered;
  const body = (await response.json()) as ConnectError;
  const headers = Object.fromEntries(response.headers);
  return { status: response.status, headers, ...body, own: toQuorateError(body, path) };
}

/** Reads and parses a whole streaming response. */
export async function streamOf(answered: Response | Promise<Response>, path = '') {
  const [response, found] = [await answered, [] as Envelope[]];
  new EnvelopeReader(Infinity, '').push(new Uint8Array(await response.arrayBuffer()), (one) => found.push(one));
  const items = found.map(({ bytes }): unknown => JSON.parse(Buffer.from(bytes).toString()));
  const end = items.pop() as { error?: ConnectError; metadata?: object };
  const [headers, flags] = [Object.fromEntries(response.headers), found.map((one) => one.flags)];
  return { status: response.status, headers, flags, items, end, own: end.error && toQuorateError(end.error, path) };
}
