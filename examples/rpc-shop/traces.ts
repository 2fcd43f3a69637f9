import type { ReportedSpan } from './protocol.ts';

/** How many traces are kept. */
const MAX_TRACES = 1000;

/** Collects the traces of recent orders, with spans from all processes. */
export class Traces {
  readonly #traces = new Map<string, ReportedSpan[]>();

  readonly add = (span: ReportedSpan): void => {
    const spans = this.#traces.get(span.traceId);
    if (spans !== undefined) return void spans.push(span);
    this.#traces.set(span.traceId, [span]);
    if (this.#traces.size > MAX_TRACES) this.#traces.delete(this.#traces.keys().next().value!);
  };

  /** The number of orders collected. */
  get orders(): number {
    return [...this.#traces.values()].filter((spans) => spans.some(isOrder)).length;
  }

  /** Formats the slowest order since the previous call as an indented tree of spans. */
  takeSlowest(): string[] {
    const orders = [...this.#traces.values()].filter((spans) => spans.some(isOrder));
    this.#traces.clear();
    const [slowest] = orders.sort((a, b) => b.find(isOrder)!.durationMs - a.find(isOrder)!.durationMs);
    return slowest === undefined ? [] : linesOf(slowest, slowest.find(isOrder)!.parentId, '');
  }
}

function isOrder({ name }: ReportedSpan): boolean {
  return name === 'front/order';
}

function linesOf(spans: readonly ReportedSpan[], parentId: string | null, indent: string): string[] {
  return spans
    .filter((span) => span.parentId === parentId)
    .sort((a, b) => a.startMs - b.startMs)
    .flatMap((span) => {
      const { name, durationMs, failed, spanId } = span;
      const line = `${(indent + name).padEnd(24)}${durationMs.toFixed(1).padStart(8)} ms${failed ? '  failed' : ''}`;
      return [line, ...linesOf(spans, spanId, `${indent}  `)];
    });
}
