import {
  checkClock,
  checkFunction,
  checkList,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  ClosedError,
  InvalidOptionError,
  TimeoutError,
  type Clock,
} from '../../core/index.js';
import type { Fetch } from '../../http/index.js';
import { unlessAborted, watchLimit } from '../../waiting/index.js';
import { checkCodecs, COMMON_CODECS, JSON_TYPE, type CallCodec, type MethodCodecs } from '../codecs.js';
import { decodeOutput } from '../coded-values.js';
import type { Methods, ServiceDefinition } from '../contract.js';
import { noteCallError } from '../errors.js';
import { formatMetadata } from '../metadata.js';
import type { Middleware } from '../middleware.js';
import type { OutgoingCall } from '../outgoing-call.js';
import { serviceClient, type ServiceClient } from '../service-client.js';
import { Negotiation } from '../negotiation.js';
import { callError, foreign } from './errors.js';
import { bytesOf, post, type Target } from './post.js';
import { callWithStreams } from './stream-call.js';
import { typeOf } from './headers.js';

/** What {@link httpClient} takes. */
export interface HttpClientOptions {
  /** Sends requests with paths, such as that of `balancedFetch({ servers })`, which finds servers and repeats. */
  readonly fetch: Fetch;
  /** What paths begin with: the `prefix` of the server. @defaultValue `''` */
  readonly prefix?: string;
  /** Around each call, the first outermost. @defaultValue none */
  readonly middleware?: Iterable<Middleware<OutgoingCall>>;
  /** How long a call may take, in milliseconds, unless it or its method says otherwise. @defaultValue 5000 */
  readonly timeoutMs?: number;
  /** How values are sent. Only MessagePack has bytes. @defaultValue `'application/json'` */
  readonly type?: 'application/json' | 'application/msgpack';
  /** Other ways to send them, the best first, such as `protobufCodec(root)`; `type` is for what server or method do not know. @defaultValue none */
  readonly codecs?: Iterable<CallCodec>;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** Calls services over HTTP. Made by {@link httpClient}. */
export interface HttpClient {
  /** The functions of a service. Make them once, not for each call. */
  service<M extends Methods>(definition: ServiceDefinition<M>): ServiceClient<M>;
}

/**
 * A client of services that `httpHandler` serves. Idempotent methods are sent as `PUT`, by which `balancedFetch` and proxies know that they
 * may repeat them, all others as `POST`. Streams are JSON, and those of the client need a `fetch` that can send them, as that of Node.js: others
 * are refused with the code `not-supported`. Browsers have no answer before all was sent.
 *
 * @throws InvalidOptionError
 */
export function httpClient(options: HttpClientOptions): HttpClient {
  const { fetch, prefix = '', type = JSON_TYPE } = checkOptions('options', options, 'an object with fetch');
  checkOptionKeys('httpClient', options, 'fetch prefix middleware timeoutMs type codecs clock');
  checkFunction('fetch', fetch);
  const common = COMMON_CODECS.get(type);
  if (common === undefined) throw new InvalidOptionError('type', type, [...COMMON_CODECS.keys()].join(' or '));
  const clock = checkClock(options.clock);
  const negotiation = new Negotiation(checkCodecs(options.codecs), clock);
  const sender: Sender = { fetch, prefix, clock, negotiation, common: { type, input: common, output: common } };
  const settings = {
    middleware: checkList('middleware', options.middleware ?? [], 'functions'),
    timeoutMs: checkNumber('timeoutMs', options.timeoutMs ?? 5000, { min: 1, integer: false }),
    send: (input: unknown, call: OutgoingCall) => send(input, call, sender),
  };
  return { service: (definition) => serviceClient(definition, settings) };
}

/** What sends the calls of a client. */
interface Sender extends Target {
  readonly negotiation: Negotiation;
  /** For what `negotiation` has no codec. */
  readonly common: Codecs;
}

interface Codecs extends MethodCodecs {
  readonly type: string;
}

async function send(input: unknown, call: OutgoingCall, sender: Sender): Promise<unknown> {
  const { service, method, metadata, timeoutMs, signal } = call;
  formatMetadata(metadata); // which checks it
  const controller = new AbortController();
  const unwatch = watchLimit(
    { clock: sender.clock, timeoutMs, signal },
    () => controller.abort(new TimeoutError(`${service}/${method}`, timeoutMs)),
    (reason) => controller.abort(reason),
  );
  try {
    if (call.stream !== 'none') return await callWithStreams(input, call, sender, controller);
    return await unlessAborted(request(input, call, sender, controller.signal), controller.signal);
  } catch (cause) {
    const error = callError(cause, controller.signal);
    noteCallError(error);
    throw error;
  } finally {
    unwatch();
    if (call.stream !== 'none') controller.abort(new ClosedError('the stream'));
  }
}

/** Sends a call in the best way that the server is known to take. */
async function request(input: unknown, call: OutgoingCall, sender: Sender, signal: AbortSignal): Promise<unknown> {
  const { negotiation, common } = sender;
  const agreed = negotiation.choose('', call);
  try {
    return await exchange(input, call, sender, signal, agreed ?? common);
  } catch (error) {
    if (agreed === undefined || !negotiation.isRefusal(error, '', call, agreed)) throw error;
    return request(input, call, sender, signal);
  }
}

async function exchange(
  input: unknown,
  call: OutgoingCall,
  target: Target,
  signal: AbortSignal,
  { type, input: inputCodec, output: outputCodec }: Codecs,
): Promise<unknown> {
  const accept = COMMON_CODECS.has(type) ? type : `${type}, ${JSON_TYPE}`; // for errors
  const body = input === undefined ? undefined : inputCodec.encode(input);
  const response = await post(call, target, { type, accept, body, signal });
  if (typeOf(response) !== type) throw foreign(response);
  return decodeOutput(outputCodec, await bytesOf(response));
}
