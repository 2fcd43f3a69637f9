import { trace, tracingChannel, type TracedWork } from '../../host/requests/traced.ts';
import type { NewRecord } from './engine.ts';
import type { StreamRecord } from './record.ts';

/**
 * The event of the tracing channel `quorate:stream-append`. It covers the records of one call, and ends when they are
 * stored.
 */
export interface TracedAppend extends TracedWork {
  readonly stream: string;
  readonly ids: readonly string[];
  /**
   * The call's W3C Trace Context, to be set by the subscriber of `start`. It becomes the `traceparent` header of each
   * record that has none.
   *
   * @defaultValue none
   */
  traceparent?: string;
}

/** The event of the tracing channel `quorate:stream-handle`. It covers one attempt of a consumer to handle a record. */
export interface TracedHandling extends TracedWork {
  readonly stream: string;
  readonly group: string;
  readonly record: StreamRecord;
  readonly attempt: number;
}

const appendChannel = /* @__PURE__ */ tracingChannel<TracedAppend>('stream-append');
export const handleChannel = /* @__PURE__ */ tracingChannel<TracedHandling>('stream-handle');

/** Stores records inside a trace span, and adds the `traceparent` header if a subscriber sets one. */
export function traceAppend<Result>(
  stream: string,
  records: readonly NewRecord[],
  store: (records: readonly NewRecord[]) => Promise<Result>,
): Promise<Result> {
  if (appendChannel?.hasSubscribers !== true) return store(records);
  const context: TracedAppend = { stream, ids: records.map(({ id }) => id) };
  return trace(appendChannel, context, () => {
    const { traceparent } = context;
    if (typeof traceparent !== 'string') return store(records);
    return store(records.map((record) => ({ ...record, headers: { traceparent, ...record.headers } })));
  });
}
