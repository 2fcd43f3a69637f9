/**
 * Creates OpenTelemetry spans from the library's diagnostics channels. Each operation publishes a `start` message, and
 * a subscriber may set the message's `around` field to a wrapper, inside which the operation then runs.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { isError, reasonOf } from '../../../core/reason.ts';
import type {
  TracedBackground,
  TracedProposal,
  TracedRequest,
  TracedService,
  TracedWork,
} from '../../../host/requests/traced.ts';
import type { TracedCall } from '../../../replication/state/caller.ts';
import type { TracedAdd, TracedAttempt } from '../../../services/jobs/traced.ts';
import type { TracedAppend, TracedHandling } from '../../../services/stream/traced.ts';
import type { TracedSaga, TracedStep } from '../../../services/transaction/coordinator/traced.ts';
import type { TracedMessage } from '../../../services/transaction/messages/message.ts';
import {
  checkOpenTelemetry,
  ERROR,
  SPAN_KINDS,
  subscribe,
  type Attributes,
  type OpenTelemetryApi,
  type OpenTelemetryOptions,
  type OtelApi,
  type OtelSpan,
} from './api.ts';

/** The additional parts of `@opentelemetry/api` that only this file uses. */
type TracingApi = OtelApi & {
  readonly ROOT_CONTEXT: unknown;
  readonly trace: {
    getSpan(
      context: unknown,
    ): (OtelSpan & { isRecording(): boolean; spanContext(): { isRemote?: boolean } }) | undefined;
  };
};

type SpanWrapper = NonNullable<TracedWork['around']>;

/** The settings for a new span. */
interface SpanPlan {
  readonly name: string;
  readonly kind: keyof typeof SPAN_KINDS;
  readonly attributes: Attributes;
  /** The parent context. */
  readonly parent: unknown;
  /** Receives the span's `traceparent`, for propagation to another process. */
  readonly carrier?: { traceparent?: string | undefined };
  /** Whether the span also records an error's message and stack. */
  readonly recordsError?: boolean;
}

/** The channel of `quorate/rpc`. It is skipped here because `callSpans` traces it. */
const RPC = 'rpc';

const STEP_SPAN_NAMES = { run: 'step', cancel: 'compensate', confirm: 'confirm' };

/**
 * Creates OpenTelemetry spans for calls to states and stores, requests between processes, proposals, jobs, sagas,
 * stream records, and outbox and inbox messages. Call it once per process, after the SDK has started. For Node.js. For
 * calls of `quorate/rpc`, use {@link callSpans}.
 *
 * Traces continue from client to leader, from `add` to each attempt of a job, from `append` to each attempt at a
 * record, from a saga's start to its steps, and from an outbox with `traces` to the inbox. Requests, proposals and
 * calls to the library's own states get a span only inside a trace, so polls and keep-alives create no spans.
 *
 * - If you also instrument your database driver, set its `requireParentSpan` option.
 * - You get a warning if no SDK is registered, or it uses another copy of `@opentelemetry/api`.
 * - A saga's trace is stored before the first step, which costs up to two more writes if that step uses `inDatabase`.
 * - `continueAsNew` keeps the trace, but an endless saga begins a new one every 100 runs. A worker also begins a new
 *   trace if the process that started the saga did not trace, or crashed before it stored the trace.
 *
 * The spans of jobs have OpenTelemetry's messaging attributes and `quorate.job.attempt`. The `traceparent` is stored
 * with the job and its children. A job without one, such as a scheduled job, begins a new trace at each attempt.
 * Without a subscriber, nothing is stored.
 *
 * The spans of streams have OpenTelemetry's messaging attributes, `quorate.stream.offset` and `quorate.stream.attempt`.
 * The trace is stored in the header `traceparent`, unless the record has one already. A record without it begins a new
 * trace at each attempt. `read` makes no spans.
 *
 * @returns a function that stops the tracing
 * @throws InvalidOptionError
 */
export function channelSpans(api: OpenTelemetryApi, options?: OpenTelemetryOptions): () => void {
  checkOptionKeys('channelSpans', options, 'log');
  const spans = new SpanFactory(checkOpenTelemetry(api, 'trace', options) as TracingApi);
  const on = <Work extends TracedWork>(name: string, begin: (work: Work) => SpanWrapper | undefined): (() => void) =>
    subscribe(`tracing:quorate:${name}:start`, (work: Work) => {
      const around = begin(work);
      if (around !== undefined) work.around = around;
    });
  const unsubscribers = [
    on('call', (call: TracedCall) => spans.call(call)),
    on('request', (request: TracedRequest) => spans.request(request)),
    on('serve', (request: TracedService) => spans.serve(request)),
    on('batch', (command: TracedProposal) => spans.propose(command)),
    on('propose', (command: TracedProposal) => spans.propose(command)),
    on('outbox', (message: TracedMessage) => spans.message('create', message)),
    on('relay', (message: TracedMessage) => spans.message('send', message)),
    on('inbox', (message: TracedMessage) => spans.message('process', message)),
    on('job-add', (added: TracedAdd) => spans.send(added.queue, added)),
    on('job-run', (attempt: TracedAttempt) => spans.attempt(attempt)),
    on('stream-append', (appended: TracedAppend) => spans.send(appended.stream, appended)),
    on('stream-handle', (handling: TracedHandling) => spans.handle(handling)),
    on('saga-start', (saga: TracedSaga) => spans.saga('start', saga)),
    on('saga-run', (saga: TracedSaga) => spans.saga('run', saga)),
    on('saga-step', (step: TracedStep) => spans.step(step)),
    subscribe('tracing:quorate:background:start', (work: TracedBackground) => {
      work.around = (start) => spans.inRootContext(start);
    }),
  ];
  return () => {
    for (const unsubscribe of unsubscribers) unsubscribe();
  };
}

function messaging(operation: string): Attributes {
  return {
    'messaging.system': 'quorate',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
  };
}

/**
 * Creates the span wrapper for each kind of traced operation. A method returns `undefined` if the operation needs no
 * span.
 */
class SpanFactory {
  readonly #api: TracingApi;
  readonly #tracer: ReturnType<OtelApi['trace']['getTracer']>;

  constructor(api: TracingApi) {
    this.#api = api;
    this.#tracer = api.trace.getTracer('quorate');
  }

  inRootContext<Result>(run: () => Result): Result {
    return this.#api.context.with(this.#api.ROOT_CONTEXT, run);
  }

  call({ name, isBuiltIn }: TracedCall): SpanWrapper | undefined {
    const parent = this.#api.context.active();
    if (isBuiltIn === true && !this.#hasLiveSpan(parent)) return undefined;
    const attributes = { 'quorate.function': name };
    return this.#span({ name, kind: 'internal', attributes, parent });
  }

  request(request: TracedRequest): SpanWrapper | undefined {
    const { channel, to } = request;
    const parent = this.#api.context.active();
    if (channel === RPC || !this.#hasLiveSpan(parent)) return undefined;
    const attributes = { 'quorate.channel': channel, 'quorate.peer': to };
    return this.#span({ name: `request ${channel}`, kind: 'client', attributes, parent, carrier: request });
  }

  /**
   * Creates the server span for an incoming request. A request without a `traceparent` is served in the root context,
   * with no span.
   */
  serve({ channel, from, traceparent }: TracedService): SpanWrapper | undefined {
    if (channel === RPC) return undefined;
    const parent = this.#extractContext(traceparent);
    if (this.#api.trace.getSpan(parent) === undefined) return (run) => this.#api.context.with(parent, run);
    const attributes = { 'quorate.channel': channel, 'quorate.peer': from };
    return this.#span({ name: `serve ${channel}`, kind: 'server', attributes, parent });
  }

  /**
   * Creates the span for proposing a command to the replicated log. The proposal itself runs in the root context,
   * because the replication that it triggers serves other proposals too. As a result, a batched command gets no second
   * span when its batch is proposed.
   */
  propose({ bytes }: TracedProposal): SpanWrapper | undefined {
    const { context, ROOT_CONTEXT } = this.#api;
    const parent = context.active();
    if (!this.#hasLiveSpan(parent)) return undefined;
    const around = this.#span({ name: 'propose', kind: 'internal', attributes: { 'quorate.bytes': bytes }, parent });
    return (run) => around(() => context.with(ROOT_CONTEXT, run));
  }

  message(operation: 'create' | 'send' | 'process', message: TracedMessage): SpanWrapper | undefined {
    const { id, name, traceparent } = message;
    const usesActiveContext = operation !== 'send' && typeof traceparent !== 'string';
    const attributes = {
      ...messaging(operation),
      'messaging.message.id': id,
      [operation === 'process' ? 'messaging.consumer.group.name' : 'messaging.destination.name']: name,
    };
    return this.#span({
      name: `${operation} ${name}`,
      kind: ({ create: 'producer', send: 'client', process: 'consumer' } as const)[operation],
      attributes,
      parent: usesActiveContext ? this.#api.context.active() : this.#extractContext(traceparent),
      carrier: message,
    });
  }

  send(destination: string, added: TracedAdd | TracedAppend): SpanWrapper {
    const { ids } = added;
    const attributes = {
      ...messaging('send'),
      'messaging.destination.name': destination,
      ...(ids.length === 1 ? { 'messaging.message.id': ids[0]! } : { 'messaging.batch.message_count': ids.length }),
    };
    const parent = this.#api.context.active();
    return this.#span({
      name: `send ${destination}`,
      kind: 'producer',
      attributes,
      parent,
      carrier: added,
      recordsError: true,
    });
  }

  attempt({ queue, id, attempt, traceparent }: TracedAttempt): SpanWrapper {
    return this.#process(queue, traceparent, { 'messaging.message.id': id, 'quorate.job.attempt': attempt });
  }

  handle({ stream, group, record, attempt }: TracedHandling): SpanWrapper {
    return this.#process(stream, record.headers['traceparent'], {
      'messaging.message.id': record.id,
      'messaging.consumer.group.name': group,
      'messaging.destination.partition.id': String(record.partition),
      'quorate.stream.offset': record.offset,
      'quorate.stream.attempt': attempt,
    });
  }

  saga(operation: 'start' | 'run', work: TracedSaga): SpanWrapper {
    const isStart = operation === 'start';
    return this.#span({
      name: `${operation} ${work.saga}`,
      kind: isStart ? 'producer' : 'consumer',
      attributes: { 'quorate.saga.name': work.saga, 'quorate.saga.id': work.id },
      parent: isStart ? this.#api.context.active() : this.#extractContext(work.traceparent),
      carrier: work,
      recordsError: true,
    });
  }

  step({ saga, id, step, operation, traceparent }: TracedStep): SpanWrapper {
    return this.#span({
      name: `${STEP_SPAN_NAMES[operation]} ${step}`,
      kind: 'internal',
      attributes: { 'quorate.saga.name': saga, 'quorate.saga.id': id, 'quorate.saga.step': step },
      parent: this.#extractContext(traceparent),
      recordsError: true,
    });
  }

  #process(destination: string, traceparent: string | undefined, extraAttributes: Attributes): SpanWrapper {
    const attributes = { ...messaging('process'), 'messaging.destination.name': destination, ...extraAttributes };
    const parent = this.#extractContext(traceparent);
    return this.#span({ name: `process ${destination}`, kind: 'consumer', attributes, parent, recordsError: true });
  }

  /**
   * Whether the context has a span that is still recording or came from another process. An ended span must not become
   * a parent: timers and sockets inherit the context in which they were created, and keep it for later, unrelated work.
   */
  #hasLiveSpan(context: unknown): boolean {
    const span = this.#api.trace.getSpan(context);
    return span !== undefined && (span.isRecording() || span.spanContext().isRemote === true);
  }

  /** Extracts the remote context. The active context is ignored, because it belongs to an unrelated socket or loop. */
  #extractContext(traceparent: string | undefined): unknown {
    const { propagation, ROOT_CONTEXT } = this.#api;
    return typeof traceparent === 'string' ? propagation.extract(ROOT_CONTEXT, { traceparent }) : ROOT_CONTEXT;
  }

  #span({ name, kind, attributes, parent, carrier, recordsError = false }: SpanPlan): SpanWrapper {
    const { context, propagation, trace } = this.#api;
    return async (run) => {
      const span = this.#tracer.startSpan(name, { kind: SPAN_KINDS[kind], attributes }, parent);
      const spanContext = trace.setSpan(parent, span);
      if (carrier !== undefined) {
        const fields: { traceparent?: string } = {};
        propagation.inject(spanContext, fields);
        if (fields.traceparent !== undefined) carrier.traceparent = fields.traceparent;
      }
      try {
        return await context.with(spanContext, run);
      } catch (error) {
        span.setStatus({ code: ERROR, ...(recordsError && { message: reasonOf(error) }) });
        if (recordsError) span.recordException?.(isError(error) ? error : reasonOf(error));
        span.setAttributes({ 'error.type': isQuorateError(error) ? error.code : 'internal' });
        throw error;
      } finally {
        span.end();
      }
    };
  }
}
