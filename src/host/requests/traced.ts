/**
 * Publishes requests and proposals on the tracing channels of `node:diagnostics_channel`, where a tracer can subscribe
 * to them.
 */
import type { NodeId } from '../../core/node-id.ts';

/**
 * The fields that the contexts of all tracing channels of this library share.
 *
 * A channel without subscribers costs nothing.
 */
export interface TracedWork {
  /**
   * Wraps the work, for example to make a span active. A subscriber of `start` may set it. It must call `run` once
   * before it returns, and settle with the same result.
   *
   * @defaultValue none
   */
  around?: <Result>(run: () => Promise<Result>) => Promise<Result>;
}

/** The context of the tracing channel `quorate:request`: an outgoing request, until its answer arrives. */
export interface TracedRequest extends TracedWork {
  /** The name of the channel between the nodes, such as `rpc`. */
  readonly channel: string;
  readonly to: NodeId;
  /**
   * The request's trace context (W3C Trace Context), which is sent with it. A subscriber of `start` may set it.
   *
   * @defaultValue none
   */
  traceparent?: string;
}

/** The context of the tracing channel `quorate:serve`: an incoming request, until it is answered. */
export interface TracedService extends TracedWork {
  /** The name of the channel between the nodes, such as `rpc`. */
  readonly channel: string;
  readonly from: NodeId;
  /** The trace context that the requester set. It is untrusted. */
  readonly traceparent?: string;
}

/** The context of the tracing channel `quorate:propose`: a proposal to a replicated log, until it is applied. */
export interface TracedProposal extends TracedWork {
  /** The size of the command, in bytes. */
  readonly bytes: number;
}

/** The part of a `TracingChannel` of Node.js that is used here. */
export interface TracingChannel<Context> {
  readonly hasSubscribers: boolean;
  tracePromise<Result>(run: () => Promise<Result>, context: Context): Promise<Result>;
  traceSync<Result>(run: () => Result, context: Context): Result;
}

interface Diagnostics {
  tracingChannel<Context>(name: string): TracingChannel<Context>;
}

/** Loads a Node.js built-in module at run time. A static import would fail on other platforms. */
function builtin(name: string): unknown {
  const { process } = globalThis as { readonly process?: { getBuiltinModule?(name: string): unknown } };
  return process?.getBuiltinModule?.(`node:${name}`);
}

/**
 * Returns the Node.js tracing channel `quorate:NAME`, or `undefined` on other platforms. Keep a reference to it:
 * Node.js garbage-collects an unreferenced channel along with its subscribers.
 */
export function tracingChannel<Context extends TracedWork>(name: string): TracingChannel<Context> | undefined {
  return (builtin('diagnostics_channel') as Diagnostics | undefined)?.tracingChannel(`quorate:${name}`);
}

/** The tracing channels of requests and logs. */
export const traced = {
  request: /* @__PURE__ */ tracingChannel<TracedRequest>('request'),
  service: /* @__PURE__ */ tracingChannel<TracedService>('serve'),
  proposal: /* @__PURE__ */ tracingChannel<TracedProposal>('propose'),
};

/** Calls `run`, and traces the call if the channel has subscribers. */
export function trace<Context extends TracedWork, Result>(
  channel: TracingChannel<Context> | undefined,
  context: Context,
  run: () => Promise<Result>,
): Promise<Result> {
  if (channel?.hasSubscribers !== true) return run();
  return channel.tracePromise(() => context.around?.(run) ?? run(), context);
}

/** The context of the tracing channel `quorate:background`: the synchronous start of background work. */
export interface TracedBackground {
  around?: <Result>(start: () => Result) => Result;
}

const backgroundChannel = /* @__PURE__ */ tracingChannel<TracedBackground>('background');

/** Starts background work, such as a poll loop, which would otherwise stay in the trace of the call that started it. */
export function outsideTrace<Result>(start: () => Result): Result {
  if (backgroundChannel?.hasSubscribers !== true) return start();
  const context: TracedBackground = {};
  return backgroundChannel.traceSync(() => (context.around ? context.around(start) : start()), context);
}

/** Whether the `quorate:request` channel has subscribers. */
export function tracesRequests(): boolean {
  return traced.request?.hasSubscribers === true;
}

/** Captures the active trace, for work that another caller triggers later. Returns `undefined` if tracing is off. */
export function currentTrace(): (<Result>(run: () => Result) => Result) | undefined {
  if (!tracesRequests()) return undefined;
  const { AsyncResource } = builtin('async_hooks') as {
    readonly AsyncResource: new (name: string) => { runInAsyncScope<Result>(run: () => Result): Result };
  };
  const resource = new AsyncResource('quorate');
  return (run) => resource.runInAsyncScope(run);
}
