import type { OtelApi } from '../../../src/tools/metrics/opentelemetry/api.ts';

const SHARED = Symbol.for('opentelemetry.js.api.1');

interface Context {
  readonly span?: string;
}

/** A fake of `@opentelemetry/api` plus an SDK, which records spans and measurements. */
export class FakeOpenTelemetry {
  readonly spans: { readonly name: string; readonly parent?: string; readonly attributes: object }[] = [];
  /** Status messages and exceptions from all spans. */
  readonly errors: unknown[] = [];
  readonly recorded: (readonly [name: string, value: number, attributes: object])[] = [];
  readonly #provider = {};
  readonly #callbacks = new Map<string, () => void>();
  #active: Context = {};

  readonly api: OtelApi = {
    metrics: {
      getMeterProvider: () => this.#provider,
      getMeter: () => ({
        createObservableGauge: (name: string) => name,
        createObservableCounter: (name: string) => name,
        createHistogram: (name: string) => ({
          record: (value: number, attributes: object) => this.recorded.push([name, value, attributes]),
        }),
        addBatchObservableCallback: (read: (result: object) => void, names: readonly string[]) => {
          const observe = (name: string, value: number, attributes: object) =>
            names.includes(name) && this.recorded.push([name, value, attributes]);
          this.#callbacks.set(names.join(), () => read({ observe }));
        },
        removeBatchObservableCallback: (_: unknown, names: readonly string[]) => this.#callbacks.delete(names.join()),
      }),
    },
    trace: {
      getTracerProvider: () => this.#provider,
      getTracer: () => ({
        startSpan: (name, options, context) => {
          const { span: parent } = context as Context;
          const { attributes } = options as { readonly attributes: object };
          return {
            name,
            setAttributes: (more) => Object.assign(attributes, more),
            setStatus: ({ message }) => message !== undefined && this.errors.push(message),
            recordException: (exception) => this.errors.push(exception),
            end: () => void this.spans.push({ name, attributes, ...(parent !== undefined && { parent }) }),
          };
        },
      }),
      setSpan: (_, span) => ({ span: (span as unknown as { readonly name: string }).name }),
    },
    context: {
      active: () => this.#active,
      with: (context, run) => {
        const before = this.#active;
        this.#active = context as Context;
        try {
          return run();
        } finally {
          this.#active = before;
        }
      },
    },
    propagation: {
      inject: (context, carrier) => void Object.assign(carrier, { traceparent: (context as Context).span }),
      extract: (_, carrier) => ({ span: (carrier as { readonly traceparent?: string }).traceparent }),
    },
  };

  /** Registers a global provider, as an SDK does at startup. Pass `null` to simulate having no SDK. */
  register(provider: object | null = this.#provider): void {
    const shared = provider === null ? undefined : { version: '1.4.0', metrics: provider, trace: provider };
    Object.assign(globalThis, { [SHARED]: shared });
  }

  /** Runs the observable callbacks, as an exporter does. */
  collect(): void {
    for (const callback of this.#callbacks.values()) callback();
  }
}
