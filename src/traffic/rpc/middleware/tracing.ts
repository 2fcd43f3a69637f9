import type { Clock } from '../../../core/clock.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import { recorder, rejectionReporter, whenEnded, type Call, type CommonMiddleware } from '../middleware.ts';
import { formatTraceparent, randomId, extractParent, type TraceContext } from '../trace-context.ts';

/** One call as part of a trace. */
export interface Span extends TraceContext {
  /** The name of the span: `service/method`. */
  readonly name: string;
  /** The id of the caller's span; `null` for the first span of a trace. */
  readonly parentId: string | null;
  /** When the call began, in milliseconds since the Unix epoch. */
  readonly startMs: number;
  readonly durationMs: number;
  /** The error with which the call was rejected; `undefined` if the call succeeded. */
  readonly error: unknown;
  /** The code of the error that the caller got. Absent if the call succeeded. */
  readonly code?: string;
  /** The message of `error`, since JSON omits it from an `Error`. */
  readonly message?: string;
}

/** Options of {@link tracing}. */
export interface TracingOptions {
  /** Called at the end of each call whose trace is recorded. @defaultValue none: the trace is only propagated */
  readonly onSpan?: (span: Span) => void;
  /**
   * Decides whether to record a new trace. It is called only for calls that do not continue a trace.
   *
   * @defaultValue a function that always returns true
   */
  readonly isSampled?: (call: Call) => boolean;
  /** The source of random ids: uniform in [0, 1). @defaultValue `systemRandom` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Middleware that traces calls with the metadata `traceparent` (W3C Trace Context), on servers and clients. A call that
 * passes a handler's context as the option `within` continues that context's trace.
 *
 * It follows level 2 of the standard, and truncates a `tracestate` to 4,096 characters. On a server, `tracing`,
 * `logging`, `callMetrics` and `callSpans` record the `code` that the caller got. Unlike your own middleware, they also
 * see calls that were refused before the middleware.
 */
export function tracing(options: TracingOptions = {}): CommonMiddleware {
  const { onSpan, isSampled = () => true, random = systemRandom } = options;
  checkOptionKeys('tracing', options, 'onSpan isSampled random clock');
  const clock = options.clock ?? systemClock;
  const reportRejection = rejectionReporter('tracing');
  return recorder((next) => (input, call) => {
    const { metadata } = call;
    const parent = extractParent(metadata);
    const trace: TraceContext = {
      traceId: parent?.traceId ?? randomId(32, random),
      spanId: randomId(16, random),
      sampled: parent?.sampled ?? isSampled(call),
      random: parent?.random ?? true,
    };
    metadata.traceparent = formatTraceparent(trace);
    if (onSpan === undefined || !trace.sampled) return next(input, call);
    const [start, startMs] = [clock.now(), clock.wall()];
    const span = { ...trace, name: `${call.service}/${call.method}`, parentId: parent?.spanId ?? null, startMs };
    return whenEnded(
      call,
      () => next(input, call),
      (code, error) =>
        reportRejection(
          onSpan({
            ...span,
            durationMs: clock.now() - start,
            error,
            ...(error !== undefined && { code, message: reasonOf(error) }),
          }),
        ),
    );
  });
}
