import * as api from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
  type ReadableSpan,
} from '@opentelemetry/sdk-trace-node';
import { onTestFinished } from 'vitest';
import { channelSpans } from '../../../src/entries/metrics.js';

/** The SDK of OpenTelemetry with `channelSpans`, until the test is over. */
export class Traces {
  readonly #exporter = new InMemorySpanExporter();
  /** Ends `channelSpans`. */
  readonly end: () => void;

  constructor() {
    new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(this.#exporter)] }).register();
    this.end = channelSpans(api, {
      onWarning(message) {
        throw new Error(message);
      },
    });
    onTestFinished(() => {
      this.end();
      for (const part of [api.trace, api.context, api.propagation]) part.disable();
    });
  }

  /** Those that have ended. */
  get spans(): readonly ReadableSpan[] {
    return this.#exporter.getFinishedSpans();
  }

  /** Runs something in a span of the application. */
  within<Result>(name: string, run: () => Promise<Result>): Promise<Result> {
    return api.trace.getTracer('test').startActiveSpan(name, (span) => run().finally(() => span.end()));
  }

  /** For each span of this name, the names from the root of its trace to it. */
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
