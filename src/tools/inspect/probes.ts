import type { Clock } from '../../core/clock.ts';
import { withTimeout } from '../../core/waiting/index.ts';
import { toErrorFields, type NamedPart } from './parts.ts';

/**
 * The kind of a health probe. `livez` fails if only a restart can help. `readyz` fails if this process should get no
 * traffic. `startupz` fails until the process has started; the other probes are not sent before that.
 */
export type Probe = 'livez' | 'readyz' | 'startupz';

/** The result of the health check of one inspected component (`part`). */
export interface CheckResult {
  readonly part: string;
  /** The reason for the failure, or `null` if the check passed. */
  readonly problem: string | null;
}

/**
 * When a readiness check is aborted. Kubernetes probes time out after one second, so this leaves the check time to
 * report a reason.
 */
const READY_TIMEOUT_MS = 800;
/** When to stop waiting for a check that ignores the abort. */
const HARD_TIMEOUT_MS = 900;

/** Runs the health checks of all parts. Liveness and startup checks use only local state. */
export class Probes {
  readonly #parts: ReadonlyMap<string, NamedPart>;
  readonly #clock: Clock;
  /** The readiness check in flight. Concurrent probes share it, because it may contact other members. */
  #pendingReadiness: Promise<CheckResult[]> | null = null;

  constructor(parts: ReadonlyMap<string, NamedPart>, clock: Clock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  run(probe: Probe): Promise<CheckResult[]> {
    if (probe === 'startupz') return this.#checkAll((part) => void part.require());
    if (probe === 'livez') return this.#checkAll(checkLive);
    return (this.#pendingReadiness ??= this.#checkAll((part) => this.#checkReady(part)).finally(
      () => (this.#pendingReadiness = null),
    ));
  }

  #checkAll(check: (part: NamedPart) => void | Promise<void>): Promise<CheckResult[]> {
    return Promise.all(
      Array.from(this.#parts.values(), async (part) => {
        try {
          await check(part);
          return { part: part.name, problem: null };
        } catch (error) {
          return { part: part.name, problem: toErrorFields(error).message };
        }
      }),
    );
  }

  async #checkReady(part: NamedPart): Promise<void> {
    const { checks } = part.require();
    const timeoutOptions = { clock: this.#clock, what: 'the check' };
    const abortOptions = { ...timeoutOptions, timeoutMs: READY_TIMEOUT_MS, awaitsAction: true, letsProcessExit: true };
    await withTimeout({ ...timeoutOptions, timeoutMs: HARD_TIMEOUT_MS }, () =>
      withTimeout(abortOptions, (signal) => checks.ready?.(signal)),
    );
  }
}

/**
 * Runs a part's liveness check. A part that is still opening counts as alive, because a restart would only make it
 * start over.
 */
function checkLive({ part, failure }: NamedPart): void {
  if (failure !== null) throw failure;
  part?.checks.live?.();
}
