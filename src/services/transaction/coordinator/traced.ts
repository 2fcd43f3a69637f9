/**
 * Publishes sagas on tracing channels. The trace context is stored separately from the input. Otherwise, repeating
 * `start` from another trace would look like reusing the id with a different input.
 */
import { trace, tracingChannel, type TracedWork } from '../../../host/requests/traced.ts';
import { TRACE } from '../records.ts';
import type { StepRecord } from '../store/store.ts';
import type { SagaLedger } from './ledger.ts';

/**
 * The event of two tracing channels. `quorate:saga-start` covers a call of `start` or `run`. `quorate:saga-run` covers
 * a worker's work on a saga, until the saga ends or is suspended.
 */
export interface TracedSaga extends TracedWork {
  /** The saga's name. */
  readonly saga: string;
  /** The transaction's id. */
  readonly id: string;
  /**
   * The W3C Trace Context, which your subscriber to the channel's `start` event sets. `saga-run` gets the value that was
   * set on `saga-start`, and `saga-step` the value that was set on `saga-run`.
   *
   * @defaultValue none
   */
  traceparent?: string | undefined;
}

/** The event of the tracing channel `quorate:saga-step`: one attempt at a step, its compensation or its confirmation. */
export interface TracedStep extends TracedSaga {
  /** The step's name. */
  readonly step: string;
  readonly operation: 'run' | 'cancel' | 'confirm';
}

const startChannel = /* @__PURE__ */ tracingChannel<TracedSaga>('saga-start');
const runChannel = /* @__PURE__ */ tracingChannel<TracedSaga>('saga-run');
const stepChannel = /* @__PURE__ */ tracingChannel<TracedStep>('saga-step');

/** The record that stores a trace context, if there is one. */
export function traceRecords(traceparent: string | undefined): StepRecord[] {
  return typeof traceparent === 'string' ? [{ name: TRACE, value: traceparent }] : [];
}

/** Calls `start` with the trace context that a subscriber has set. */
export function traceStart<Result>(
  saga: string,
  id: string,
  start: (traceparent?: string) => Promise<Result>,
): Promise<Result> {
  if (startChannel?.hasSubscribers !== true) return start();
  const context: TracedSaga = { saga, id };
  return trace(startChannel, context, () => start(context.traceparent));
}

/**
 * Calls `run` in the saga's trace. A saga without a stored trace gets one with its next write.
 *
 * @param startedIn - the trace context of the call that has just created the saga in this process
 */
export function traceRun<Result>(
  saga: string,
  ledger: SagaLedger,
  startedIn: string | undefined,
  run: () => Promise<Result>,
): Promise<Result> {
  const stored = ledger.history.traceparent;
  const context: TracedSaga = { saga, id: ledger.id, traceparent: stored ?? startedIn };
  return trace(runChannel, context, () => {
    ledger.traceparent = context.traceparent;
    if (stored === undefined) ledger.addMarkers(traceRecords(startedIn ?? context.traceparent));
    return run();
  });
}

/** Runs an attempt, and publishes it on the tracing channel. */
export function traceStep<Result>(
  { id, traceparent }: SagaLedger,
  step: Pick<TracedStep, 'saga' | 'step' | 'operation'>,
  attempt: () => Promise<Result>,
): Promise<Result> {
  if (stepChannel?.hasSubscribers !== true) return attempt();
  return trace(stepChannel, { ...step, id, traceparent }, attempt);
}
