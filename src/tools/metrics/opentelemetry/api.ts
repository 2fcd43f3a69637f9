/**
 * Structural types and checks for `@opentelemetry/api`. The application passes that package in, so this library does
 * not depend on it.
 */
import { type LogOptions, Reporter } from '../../../core/report.ts';

/** Attributes of OpenTelemetry. */
export type Attributes = Readonly<Record<string, string | number>>;

/** The package `@opentelemetry/api`, version 1: `import * as api from '@opentelemetry/api'`. */
export interface OpenTelemetryApi {
  readonly metrics: object;
  readonly trace: object;
  readonly context: object;
  readonly propagation: object;
}

/** The part of the package that is used here. */
export interface OtelApi {
  readonly metrics: { getMeter(name: string): unknown; getMeterProvider(): unknown };
  readonly trace: {
    getTracer(name: string): { startSpan(name: string, options: object, context: unknown): OtelSpan };
    setSpan(context: unknown, span: OtelSpan): unknown;
    getTracerProvider(): unknown;
  };
  readonly context: { active(): unknown; with<Result>(context: unknown, run: () => Result): Result };
  readonly propagation: {
    inject(context: unknown, carrier: object): void;
    extract(context: unknown, carrier: object): unknown;
  };
}

/** The part of a span that is used here. */
export interface OtelSpan {
  setAttributes(attributes: Attributes): unknown;
  setStatus(status: { readonly code: number; readonly message?: string }): unknown;
  recordException?(exception: Error | string): unknown;
  end(): void;
}

/**
 * Options of the OpenTelemetry functions. If OpenTelemetry will record nothing, `log` gets a warning with the reason.
 */
export type OpenTelemetryOptions = LogOptions;

/** The values of OpenTelemetry's `SpanKind`. */
export const SPAN_KINDS = { internal: 0, server: 1, client: 2, producer: 3, consumer: 4 };

/** The status of a span that has failed. */
export const ERROR = 2;

/** The global key under which all copies of `@opentelemetry/api` share their state. */
const GLOBAL_API_KEY = Symbol.for('opentelemetry.js.api.1');

/**
 * Validates the API package and returns it typed. Warns if telemetry would be discarded, which the package does
 * silently.
 */
export function checkOpenTelemetry(
  apiPackage: OpenTelemetryApi,
  signal: 'metrics' | 'trace',
  options: OpenTelemetryOptions = {},
): OtelApi {
  const api = apiPackage as OtelApi;
  const globalState = (globalThis as Record<symbol, unknown>)[GLOBAL_API_KEY] as
    | Readonly<Record<string, unknown>>
    | undefined;
  const registered = globalState?.[signal];
  const provider = signal === 'metrics' ? api.metrics.getMeterProvider() : api.trace.getTracerProvider();
  if (registered === undefined) {
    new Reporter(options).warn(
      'no-telemetry',
      `OpenTelemetry records no ${signal}: no SDK is registered for it. Start the SDK before this call`,
    );
  } else if (registered !== provider) {
    const version = String(globalState?.['version']);
    new Reporter(options).warn(
      'no-telemetry',
      `OpenTelemetry records no ${signal}: the SDK uses another copy of @opentelemetry/api, ${version}. Install one version for both; npm ls @opentelemetry/api shows them`,
    );
  }
  return api;
}

/**
 * Subscribes to a `node:diagnostics_channel` channel, if the runtime has that module.
 *
 * @returns a function that unsubscribes
 */
export function subscribe(name: string, listener: (message: never) => void): () => void {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  const channel = process?.getBuiltinModule?.('node:diagnostics_channel').channel(name);
  channel?.subscribe(listener as () => void);
  return () => channel?.unsubscribe(listener as () => void);
}
