import type { Clock } from '../../base/core/clock.js';
import { withLimit } from '../../base/waiting/index.js';
import { failureOf, type NamedPart } from './parts.js';

/**
 * The kind of a health probe. `livez` fails if only a restart can help. `readyz` fails if this process should get no
 * traffic. `startupz` fails until the process has started; the other probes are not sent before that.
 */
export type Probe = 'livez' | 'readyz' | 'startupz';

/** What came of the check of a part. */
export interface CheckResult {
  readonly part: string;
  /** Why it failed; `null` if it did not. */
  readonly problem: string | null;
}

/** Kubernetes waits for one second. A check is told a little before to give up, so that it can say why. */
const READY_WITHIN_MS = 800;
const GIVEN_UP_AFTER_MS = 900;

/** Asks all parts. Live and startup look at this process alone. */
export class Probes {
  readonly #parts: ReadonlyMap<string, NamedPart>;
  readonly #clock: Clock;
  /** Those who ask at the same time get one answer: a check may ask the other members. */
  #ready: Promise<CheckResult[]> | null = null;

  constructor(parts: ReadonlyMap<string, NamedPart>, clock: Clock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  ask(probe: Probe): Promise<CheckResult[]> {
    if (probe === 'startupz') return this.#all((part) => void part.require());
    if (probe === 'livez') return this.#all(checkLive);
    return (this.#ready ??= this.#all((part) => this.#checkReady(part)).finally(() => (this.#ready = null)));
  }

  #all(check: (part: NamedPart) => void | Promise<void>): Promise<CheckResult[]> {
    return Promise.all(
      Array.from(this.#parts.values(), async (part) => {
        try {
          await check(part);
          return { part: part.name, problem: null };
        } catch (error) {
          return { part: part.name, problem: failureOf(error).message };
        }
      }),
    );
  }

  async #checkReady(named: NamedPart): Promise<void> {
    const { checks } = named.require();
    const limit = { clock: this.#clock, what: 'the check' };
    const inner = { ...limit, timeoutMs: READY_WITHIN_MS, awaitsAction: true, letsProcessEnd: true };
    await withLimit({ ...limit, timeoutMs: GIVEN_UP_AFTER_MS }, () =>
      withLimit(inner, (signal) => checks.ready?.(signal)),
    );
  }
}

/** A part that is being opened is alive: a restart would begin that again. */
function checkLive({ part, failure }: NamedPart): void {
  if (failure !== null) throw failure;
  part?.checks.live?.();
}
