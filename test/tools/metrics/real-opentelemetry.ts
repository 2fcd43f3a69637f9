import * as api from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
  type ReadableSpan,
} from '@opentelemetry/sdk-trace-node';
import { onTestFinished } from 'vitest';
import { channelSpans } from '../../../src/entries/metrics.ts';

/** Runs the real OpenTelemetry SDK with `channelSpans` until the test ends. */
export class Traces {
  readonly #exporter = new InMemorySpanExporter();
  /** Stops `channelSpans`. */
  readonly end: () => void;

  constructor() {
    new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(this.#exporter)] }).register();
    this.end = channelSpans(api, {
      log(_level, message) {
        throw new Error(message);
      },
    });
    onTestFinished(() => {
      this.end();
      for (const part of [api.trace, api.context, api.propagation]) part.disable();
    });
  }

  /** The finished spans. */
  get spans(): readonly ReadableSpan[] {
    return this.#exporter.getFinishedSpans();
  }

  /** Calls `run` inside an application span. */
  within<Result>(name: string, run: () => Promise<Result>): Promise<Result> {
    return api.trace.getTracer('test').startActiveSpan(name, (span) => run().finally(() => span.end()));
  }

  /** Returns the path from the trace root, like `a > b > c`, for each span with this name. */
  paths(name: string): string[] {
    const byId = new Map(this.spans.map((span) => [span.spanContext().spanId, span]));
    const pathOf = (span: ReadableSpan | undefined): string => {
      if (span === undefined) return 'unknown';
      const parent = span.parentSpanContext;
      return parent === undefined ? span.name : `${pathOf(byId.get(parent.spanId))} > ${span.name}`;
    };
    return this.spans.filter((span) => span.name === name).map(pathOf);
  }
}
