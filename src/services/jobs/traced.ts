import { trace, tracingChannel, type TracedWork } from '../../host/requests/traced.ts';
import type { NewJob } from './engine.ts';
import type { JobRun } from './run.ts';
import { decode, type Meta } from './values.ts';

/**
 * The event of the tracing channel `quorate:job-add`. It covers jobs that are added in one step, and ends when they are
 * stored.
 */
export interface TracedAdd extends TracedWork {
  readonly queue: string;
  readonly ids: readonly string[];
  /**
   * The call's W3C Trace Context, which your subscriber to the channel's `start` event sets. It is stored with the jobs
   * and their children.
   *
   * @defaultValue none
   */
  traceparent?: string;
}

/**
 * The event of the tracing channel `quorate:job-run`. It covers one attempt, and ends when the handler returns or is
 * abandoned.
 */
export interface TracedAttempt extends TracedWork {
  readonly queue: string;
  readonly id: string;
  readonly attempt: number;
  /** The W3C Trace Context that was stored with the job. */
  readonly traceparent: string | undefined;
}

const addChannel = /* @__PURE__ */ tracingChannel<TracedAdd>('job-add');
const attemptChannel = /* @__PURE__ */ tracingChannel<TracedAttempt>('job-run');

/** Calls `store` inside the `job-add` trace. If a subscriber sets `traceparent`, it is saved in the jobs' metadata. */
export function traceAdd<Result>(
  queue: string,
  jobs: readonly NewJob[],
  store: (jobs: readonly NewJob[]) => Promise<Result>,
): Promise<Result> {
  if (addChannel?.hasSubscribers !== true) return store(jobs);
  const context: TracedAdd = { queue, ids: jobs.map(({ id }) => id) };
  return trace(addChannel, context, () => {
    const { traceparent } = context;
    return store(typeof traceparent === 'string' ? withTraceparent(jobs, traceparent) : jobs);
  });
}

function withTraceparent(jobs: readonly NewJob[], traceparent: string): NewJob[] {
  return jobs.map(({ meta, children, ...job }) => ({
    ...job,
    meta: JSON.stringify({ ...(decode(meta) as Meta | undefined), traceparent } satisfies Meta),
    children: children && { ...children, jobs: withTraceparent(children.jobs, traceparent) },
  }));
}

/** Runs an attempt, and publishes it on the tracing channel. */
export function traceAttempt(run: JobRun, handle: () => Promise<unknown>): Promise<unknown> {
  if (attemptChannel?.hasSubscribers !== true) return handle();
  const { queue, id, attempts: attempt, meta } = run.stored;
  const { traceparent } = (decode(meta) ?? {}) as Meta;
  return trace(attemptChannel, { queue, id, attempt, traceparent }, handle);
}
