import { LeastOutstanding } from 'quorate/balancer';
import { HealthGate } from 'quorate/balancer/layers';
import { HealthChecks } from 'quorate/health';
import { httpCheck } from 'quorate/health/node';
import { FixedRate } from '../helpers/fixed-rate.ts';

/** The health check interval. Two failures remove a server, so detection takes at most 250 ms. */
const INTERVAL_MS = 100;

/** Sends requests at a fixed rate, balanced over the healthy servers, and counts the outcomes. */
export class Client {
  readonly #checks = new HealthChecks({
    check: httpCheck({ path: '/health' }),
    intervalMs: INTERVAL_MS,
    timeoutMs: 2000,
    unhealthyThreshold: 2,
    healthyThreshold: 2,
    onError: () => {}, // a server that drains fails its checks on purpose
  });
  readonly #balancer = new HealthGate(new LeastOutstanding(), { source: this.#checks });
  readonly answers = new Map<string, number>();
  readonly failures: string[] = [];
  #load: FixedRate | undefined;

  constructor(nodes: readonly string[]) {
    for (const node of nodes) this.#balancer.add(node);
  }

  /** Whether the client considers a server healthy. */
  isWell(node: string): boolean {
    return this.#balancer.isHealthy(node);
  }

  /** The number of completed requests. */
  get requests(): number {
    return [...this.answers.values()].reduce((a, b) => a + b, this.failures.length);
  }

  /** Starts sending `rate` requests per second. */
  start(rate: number): void {
    this.#load = new FixedRate(rate, () =>
      this.#request().catch((error: unknown) => void this.failures.push(reasonOf(error))),
    );
  }

  /** Stops sending, and waits for the requests in flight. */
  async stop(): Promise<void> {
    await this.#load?.stop();
    await this.#checks.close();
    this.#balancer.close();
  }

  /** Does not retry, because retries would hide failures caused by the restart. */
  async #request(): Promise<void> {
    const { node, done } = this.#balancer.pick();
    let failed = true;
    try {
      const response = await fetch(`http://${node}/`, { signal: AbortSignal.timeout(10_000) });
      const version = (await response.text()).trim();
      if (!response.ok) throw new Error(`${node} answered ${response.status}`);
      failed = false;
      this.answers.set(version, (this.answers.get(version) ?? 0) + 1);
    } finally {
      done({ failed });
    }
  }
}

function reasonOf(error: unknown): string {
  const { message, cause } = error as Error & { cause?: { readonly code?: string } };
  return cause?.code ?? message;
}
