import type { Clock } from '../../../core/clock.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { isError, reasonOf } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import {
  recorder,
  whenEnded,
  type Call,
  type CommonMiddleware,
  type CallEndListener,
} from '../../../traffic/rpc/middleware.ts';
import { extractParent } from '../../../traffic/rpc/trace-context.ts';
import {
  checkOpenTelemetry,
  ERROR,
  SPAN_KINDS,
  type Attributes,
  type OpenTelemetryApi,
  type OpenTelemetryOptions,
} from './api.ts';

/** Options of {@link callSpans}. */
export interface CallSpansOptions extends OpenTelemetryOptions {
  /** Whether the middleware runs on the client or on the server. */
  readonly side: 'client' | 'server';
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The bucket bounds that the OpenTelemetry conventions recommend, in seconds. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

interface Meter {
  createHistogram(name: string, options: object): { record(value: number, attributes: Attributes): void };
}

/**
 * Middleware for `quorate/rpc` that creates a span for each call, following the OpenTelemetry conventions, and records
 * `rpc.client.call.duration` or `rpc.server.call.duration`. Traces continue from client to server. It replaces the
 * `tracing` middleware, which works without the OpenTelemetry package.
 *
 * @throws InvalidOptionError
 */
export function callSpans(api: OpenTelemetryApi, options: CallSpansOptions): CommonMiddleware {
  const { side } = checkOptionKeys('callSpans', options, 'side clock log');
  const clock = options.clock ?? systemClock;
  const { context, metrics, propagation, trace } = checkOpenTelemetry(api, 'trace', options);
  const tracer = trace.getTracer('quorate');
  const meter = metrics.getMeter('quorate') as Meter;
  const durations = meter.createHistogram(`rpc.${side}.call.duration`, {
    description: 'How long calls took.',
    unit: 's',
    advice: { explicitBucketBoundaries: BUCKETS },
  });
  return recorder((next) => async (input, call): Promise<unknown> => {
    const attributes = attributesOf(call);
    extractParent(call.metadata);
    const activeContext = context.active();
    const parent = side === 'server' ? propagation.extract(activeContext, call.metadata) : activeContext;
    const settings = { kind: SPAN_KINDS[side], attributes };
    const span = tracer.startSpan(attributes['rpc.method'], settings, parent);
    const spanContext = trace.setSpan(parent, span);
    // A server injects the context too, so that its log line and its nested calls refer to this span.
    propagation.inject(spanContext, call.metadata);
    const start = clock.now();
    const onEnd: CallEndListener = (code, error) => {
      const result: Attributes = { 'rpc.status_code': code, ...(error !== undefined && { 'error.type': code }) };
      if (error !== undefined) {
        span.setStatus({ code: ERROR, message: reasonOf(error) });
        span.recordException?.(isError(error) ? error : reasonOf(error));
      }
      span.setAttributes(result);
      span.end();
      durations.record((clock.now() - start) / 1000, { ...attributes, ...result });
    };
    return await whenEnded(call, () => context.with(spanContext, async () => next(input, call)), onEnd);
  });
}

function attributesOf({ service, method }: Call): Readonly<Record<'rpc.system.name' | 'rpc.method', string>> {
  return { 'rpc.system.name': 'quorate', 'rpc.method': `${service}/${method}` };
}
