import type { BreakerState } from 'quorate/resilience';

export interface NaiveSettings {
  readonly failureRate: number;
  readonly minCalls: number;
  readonly openMs: number;
  readonly probes: number;
  readonly probeTimeoutMs: number;
  /** Set either `windowCalls` or `windowMs`. */
  readonly windowCalls?: number;
  readonly windowMs?: number;
}

interface Call {
  readonly begunAt: number;
  readonly epoch: number;
  result?: 'succeeded' | 'failed' | 'ignored';
  endedAt?: number;
}

/** A reference circuit breaker that keeps every call, and recounts them for each decision. */
export class NaiveBreaker {
  state: BreakerState = 'closed';
  readonly #settings: NaiveSettings;
  #epoch = 0;
  #openings = 0;
  #opensUntil = 0;
  #calls: Call[] = [];
  /** The calls that have ended, in that order. */
  #ended: Call[] = [];

  constructor(settings: NaiveSettings) {
    this.#settings = settings;
  }

  enter(now: number): Call | null {
    const { probes, probeTimeoutMs } = this.#settings;
    if (this.state === 'open' && now >= this.#opensUntil) this.#change('half-open');
    if (this.state === 'open') return null;
    if (this.state === 'half-open') {
      const begun = this.#calls.filter(({ epoch, result }) => epoch === this.#epoch && result !== 'ignored');
      if (begun.length >= probes) {
        // The probe timeout runs from the start of the latest probe.
        if (now - this.#lastProbeAt >= probeTimeoutMs) {
          this.#late ??= { fromEpoch: this.#epoch, successes: 0 };
          this.#open(now);
        }
        return null;
      }
      this.#lastProbeAt = now;
    }
    const call: Call = { begunAt: now, epoch: this.#epoch };
    this.#calls.push(call);
    return call;
  }

  #lastProbeAt = 0;
  /** Set while only timeouts of probes keep the circuit from closing. */
  #late: { readonly fromEpoch: number; successes: number } | undefined;

  leave(call: Call, result: 'succeeded' | 'failed' | 'ignored', now: number): void {
    call.result = result;
    call.endedAt = now;
    this.#ended.push(call);
    if (result === 'ignored') return;
    if (call.epoch !== this.#epoch) return this.#leaveLate(call);
    const { windowCalls, windowMs, failureRate, minCalls, probes } = this.#settings;
    let counted = this.#ended.filter(({ epoch, result: one }) => epoch === this.#epoch && one !== 'ignored');
    if (this.state === 'half-open') {
      const failed = counted.filter((one) => one.result === 'failed').length;
      if (failed >= failureRate * probes) {
        this.#late = undefined;
        this.#open(now);
      } else if (counted.length === probes) this.#close();
      return;
    }
    if (windowCalls !== undefined) counted = counted.slice(-windowCalls);
    else {
      const part = (at: number): number => Math.floor((at * 10) / windowMs!);
      counted = counted.filter(({ endedAt }) => part(endedAt!) > part(now) - 10);
    }
    const failed = counted.filter((one) => one.result === 'failed').length;
    if (failed > 0 && counted.length >= minCalls && failed / counted.length >= failureRate) this.#open(now);
  }

  #leaveLate({ epoch, result }: Call): void {
    const late = this.#late;
    if (late === undefined || epoch < late.fromEpoch) return;
    if (result === 'succeeded') late.successes++;
    else if (late.successes > 0) late.successes--;
    if (late.successes === this.#settings.probes) this.#close();
  }

  #close(): void {
    this.#late = undefined;
    this.#openings = 0;
    this.#change('closed');
  }

  #open(now: number): void {
    this.#opensUntil = now + this.#settings.openMs * 2 ** this.#openings++;
    this.#change('open');
  }

  #change(state: BreakerState): void {
    this.state = state;
    this.#epoch++;
  }
}
