/** Restarts a group of servers one at a time, without failing requests, and can roll back if a restart fails. */
import type { Clock } from '../../base/core/clock.js';
import { InvalidOptionError, QuorateError, TimeoutError } from '../../base/core/errors.js';
import { checkFunction, checkList, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { reasonOf } from '../../base/core/reason.js';
import { reporter, createWarnOnce, type Report, type ReportOptions, type WarnOnce } from '../../base/core/report.js';
import { checkClock } from '../../base/core/system.js';
import { checkSignal, sleep, sleepInBackground, holdProcessUntil } from '../../base/waiting/index.js';
import { failureFromResult } from './check-results.js';
import { onFairTimeout } from './fair-timeout.js';

/** The steps for each server, in this order. */
export type RestartStep = 'check' | 'drain' | 'idle' | 'stop' | 'start' | 'healthy' | 'admit';

/** The functions that restart a server. If one of them rejects or throws, that step has failed. */
export interface RestartActions {
  /**
   * Keeps new requests away from the server. For example, make its health check fail, stop its heartbeats, or tell the
   * balancers.
   */
  drain(node: string): unknown;
  /**
   * Returns how many requests the server still has.
   *
   * @defaultValue none: the restart waits for the whole of `idleDeadlineMs`
   */
  inFlight?(node: string): number | Promise<number>;
  /** Stops the server, and resolves when it has exited. */
  stop(node: string): unknown;
  /** Starts the server. It need not wait until the server is healthy. */
  start(node: string): unknown;
  /** Whether the server is healthy. An error or a timeout counts as unhealthy. */
  isHealthy(node: string): boolean | Promise<boolean>;
  /** Lets the server get requests again, undoing `drain`. @defaultValue none: the restart is assumed to undo `drain` */
  admit?(node: string): unknown;
  /**
   * Starts the old version. If you provide it, a failure rolls back the failed server and then those already restarted.
   *
   * @defaultValue none: nothing is rolled back
   */
  startPrevious?(node: string): unknown;
}

/** The progress of a rolling restart. */
export interface RestartProgress {
  readonly node: string;
  /** The step that begins; `done` once the server may get requests again. */
  readonly step: RestartStep | 'done';
  /** How many servers are done. */
  readonly done: number;
  /** The number of servers to restart, or to roll back during a rollback. */
  readonly total: number;
  readonly rollingBack: boolean;
}

/** Options of {@link rollingRestart}. Errors that do not reject the restart go to `onError` or `log`. */
export interface RollingRestartOptions extends ReportOptions {
  /**
   * How long to wait after `drain` for clients to notice it, in milliseconds. Use the interval of their health checks
   * times the number of failed checks that they require.
   *
   * @defaultValue 5000
   */
  readonly noticeMs?: number;
  /**
   * How long to wait for open requests to end, in milliseconds. After that, the server is stopped anyway.
   *
   * @defaultValue 30000
   */
  readonly idleDeadlineMs?: number;
  /** How long a server may take to become healthy after `start`, in milliseconds. @defaultValue 60000 */
  readonly healthyDeadlineMs?: number;
  /** The timeout for each call of `drain`, `stop`, `start` and `admit`, in milliseconds. @defaultValue 60000 */
  readonly stepDeadlineMs?: number;
  /** How long a server must stay healthy before the next one is restarted. @defaultValue 0 */
  readonly settleMs?: number;
  /** How often to ask whether a server is idle or healthy. @defaultValue 100 */
  readonly pollMs?: number;
  /** Whether all other servers must be healthy before one is taken out. @defaultValue true */
  readonly requireOthers?: boolean;
  /** Called when a step begins. If it throws, the error goes to `onError` or `log`, and the restart continues. */
  readonly onProgress?: (progress: RestartProgress) => void;
  /**
   * A signal that cancels the rolling restart. If the current server is still draining, it is admitted again without a
   * restart. If it is already being stopped or started, its restart is completed first.
   */
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS = `noticeMs idleDeadlineMs healthyDeadlineMs stepDeadlineMs settleMs pollMs requireOthers onProgress signal
  clock onError log`;

/** A restart has failed at a server. Code `rolling-restart-failed`; the outcome is that of its cause, or `failed`. */
export class RollingRestartError extends QuorateError {
  static override get name(): string {
    return 'RollingRestartError';
  }

  /** The server at which the restart failed. */
  readonly node: string;
  readonly step: RestartStep;
  /** Servers that run the new version. */
  readonly restarted: readonly string[];
  /** Servers that run the old version again. */
  readonly rolledBack: readonly string[];
  /** Servers that could not be rolled back, and why. They need your attention. */
  readonly notRolledBack: readonly { readonly node: string; readonly cause: unknown }[];

  constructor(
    failed: { readonly node: string; readonly step: RestartStep; readonly cause?: unknown },
    restarted: readonly string[],
    rolledBack: readonly string[],
    notRolledBack: RollingRestartError['notRolledBack'],
    total: number,
  ) {
    const { node, step, cause } = failed;
    const rolledBackText = rolledBack.length > 0 ? `, ${rolledBack.length} rolled back` : '';
    const notRolledBackText = notRolledBack.length > 0 ? `, ${notRolledBack.length} could not be rolled back` : '';
    super(
      'rolling-restart-failed',
      `${node} failed at the step "${step}"; ${restarted.length} of ${total} servers are restarted${rolledBackText}${notRolledBackText}: ${reasonOf(cause)}`,
      { cause },
    );
    this.node = node;
    this.step = step;
    this.restarted = restarted;
    this.rolledBack = rolledBack;
    this.notRolledBack = notRolledBack;
  }
}

/**
 * Restarts servers one after the other so that no request fails: drains a server, waits until it is idle, stops it,
 * starts it, waits until it is healthy, and admits it. Ends at the first failure, and rolls back if you give
 * `startPrevious`.
 *
 * Keeps the process alive until it is over. For members of a consensus group, transfer leadership in `drain`, and let
 * `isHealthy` say whether the member has caught up.
 *
 * @throws RollingRestartError if a step fails; the signal's reason if it aborts; InvalidOptionError for an invalid
 * argument
 */
export async function rollingRestart(
  nodes: readonly string[],
  actions: RestartActions,
  options: RollingRestartOptions = {},
): Promise<void> {
  checkOptionKeys('rollingRestart', options, OPTION_KEYS);
  const names = checkList('nodes', nodes, 'names');
  checkOptions('actions', actions, 'an object of functions');
  for (const name of ['drain', 'stop', 'start', 'isHealthy'] as const)
    checkFunction(`actions.${name}`, Reflect.get(actions, name));
  for (const name of ['inFlight', 'admit'] as const)
    checkFunction(`actions.${name}`, Reflect.get(actions, name) ?? (() => {}));
  if (new Set(names).size < names.length) throw new InvalidOptionError('nodes', nodes, 'a list without duplicates');
  const restart = new RestartRunner(names, actions, options);
  await holdProcessUntil(checkClock(options.clock), restartAll(restart, names, options.signal));
}

async function restartAll(
  restart: RestartRunner,
  names: readonly string[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const restarted: string[] = [];
  for (const node of names) {
    checkSignal(signal);
    try {
      await restart.restartNode(node, restarted.length, names.length, false);
      restarted.push(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      throw await rollBack(restart, error, restarted, names.length);
    }
  }
}

/**
 * Rolls back the failed node if it was stopped, then the restarted nodes in reverse order. Stops at the first failure.
 */
async function rollBack(
  restart: RestartRunner,
  failed: StepError,
  restarted: readonly string[],
  total: number,
): Promise<RollingRestartError> {
  const rolledBack: string[] = [];
  const notRolledBack: { node: string; cause: unknown }[] = [];
  const wasStopped = !['check', 'drain', 'idle'].includes(failed.step);
  const nodes = restart.canRollBack ? [...(wasStopped ? [failed.node] : []), ...[...restarted].reverse()] : [];
  for (const node of nodes) {
    try {
      await restart.restartNode(node, rolledBack.length, nodes.length, true);
      rolledBack.push(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      notRolledBack.push({ node, cause: error.cause });
      break; // the same cause might take down the next server too
    }
  }
  const stillRestarted = restarted.filter((node) => !rolledBack.includes(node));
  return new RollingRestartError(failed, stillRestarted, rolledBack, notRolledBack, total);
}

/** The step at which a server's restart failed. */
class StepError extends Error {
  readonly node: string;
  readonly step: RestartStep;

  constructor(node: string, step: RestartStep, cause: unknown) {
    super(step, { cause });
    this.node = node;
    this.step = step;
  }
}

/** Runs the steps of one rolling restart. */
class RestartRunner {
  readonly #nodes: readonly string[];
  readonly #actions: RestartActions;
  readonly #options: RollingRestartOptions;
  readonly #clock: Clock;
  readonly #report: Report<[node: string, call: string]>;
  readonly #warnOnce: WarnOnce;
  readonly #times: Readonly<Record<keyof RollingRestartOptions & `${string}Ms`, number>>;

  constructor(nodes: readonly string[], actions: RestartActions, options: RollingRestartOptions) {
    this.#nodes = nodes;
    this.#actions = actions;
    this.#options = checkOptions('options', options);
    this.#clock = checkClock(options.clock);
    const fieldsOf = (node: string, call: string): Record<string, string> => ({ node, call });
    this.#report = reporter<[string, string]>(options, 'a call in a rolling restart failed', fieldsOf);
    this.#warnOnce = createWarnOnce(options);
    this.#times = {
      noticeMs: checkNumber('noticeMs', options.noticeMs ?? 5000, { min: 0 }),
      idleDeadlineMs: checkNumber('idleDeadlineMs', options.idleDeadlineMs ?? 30_000, { min: 0 }),
      healthyDeadlineMs: checkNumber('healthyDeadlineMs', options.healthyDeadlineMs ?? 60_000, { min: 1 }),
      stepDeadlineMs: checkNumber('stepDeadlineMs', options.stepDeadlineMs ?? 60_000, { min: 1 }),
      settleMs: checkNumber('settleMs', options.settleMs ?? 0, { min: 0 }),
      pollMs: checkNumber('pollMs', options.pollMs ?? 100, { min: 1 }),
    };
  }

  get canRollBack(): boolean {
    return this.#actions.startPrevious !== undefined;
  }

  /** Restarts a node. @throws StepError, the reason of the signal */
  async restartNode(node: string, done: number, total: number, rollingBack: boolean): Promise<void> {
    const actions = this.#actions;
    const signal = rollingBack ? undefined : this.#options.signal;
    const step = async (name: RestartStep, action: () => unknown): Promise<void> => {
      this.#reportProgress({ node, step: name, done, total, rollingBack });
      try {
        await action();
      } catch (cause) {
        throw new StepError(node, name, cause);
      }
    };
    const timed = (name: RestartStep, action: () => unknown): Promise<void> =>
      step(name, () => this.#withTimeout(this.#times.stepDeadlineMs, `the step "${name}" of ${node}`, action));
    const admit = (): Promise<void> => timed('admit', () => actions.admit?.(node));

    if (!rollingBack) await step('check', () => this.#checkOthers(node));
    try {
      await timed('drain', () => actions.drain(node));
      await step('idle', () => this.#untilIdle(node, signal));
    } catch (error) {
      // The server is still running, so readmit it. The caller gets the original error.
      await admit().catch(({ cause }: StepError) => this.#report(cause, node, 'admit'));
      throw error;
    }
    if (signal?.aborted) {
      await admit();
      throw signal.reason;
    }
    await timed('stop', () => actions.stop(node));
    await timed('start', () => (rollingBack ? actions.startPrevious!(node) : actions.start(node)));
    await step('healthy', () => this.#untilHealthy(node));
    await admit();
    this.#reportProgress({ node, step: 'done', done: done + 1, total, rollingBack });
  }

  #reportProgress(progress: RestartProgress): void {
    try {
      this.#options.onProgress?.(progress);
    } catch (error) {
      this.#report(error, progress.node, 'onProgress');
    }
  }

  async #checkOthers(node: string): Promise<void> {
    if (this.#options.requireOthers === false) return;
    for (const other of this.#nodes) {
      if (other === node) continue;
      const { healthy, cause } = await this.#checkHealth(other, this.#times.stepDeadlineMs);
      if (!healthy)
        throw new Error(`${other} is not healthy; repair it first, or set requireOthers to false`, { cause });
    }
  }

  /** Waits until the server is idle, the deadline passes, or the signal aborts. */
  async #untilIdle(node: string, signal: AbortSignal | undefined): Promise<void> {
    await sleepInBackground(this.#clock, this.#times.noticeMs, signal);
    const deadline = this.#clock.now() + this.#times.idleDeadlineMs;
    for (;;) {
      const remainingMs = deadline - this.#clock.now();
      if (remainingMs <= 0 || signal?.aborted) return;
      const description = `the call inFlight(${node})`;
      const inFlight = await this.#withTimeout(this.#times.stepDeadlineMs, description, () =>
        this.#actions.inFlight?.(node),
      );
      if (String(inFlight).trim() === '0') return; // the count may be a string, such as a response body
      await sleepInBackground(this.#clock, Math.min(this.#times.pollMs, remainingMs), signal);
    }
  }

  async #untilHealthy(node: string): Promise<void> {
    const deadline = this.#clock.now() + this.#times.healthyDeadlineMs;
    let healthySince = Infinity;
    let lastError: unknown;
    for (;;) {
      const { healthy, cause } = await this.#checkHealth(node, Math.max(0, deadline - this.#clock.now()));
      const now = this.#clock.now();
      healthySince = healthy ? Math.min(healthySince, now) : Infinity;
      if (now - healthySince >= this.#times.settleMs) return;
      // The deadline cuts the last check short, so an earlier error is more informative.
      lastError = now < deadline ? cause : (lastError ?? cause);
      if (now >= deadline)
        throw new TimeoutError(`waiting for ${node} to be healthy`, this.#times.healthyDeadlineMs, {
          cause: lastError,
        });
      await sleep(this.#clock, Math.min(this.#times.pollMs, deadline - now));
    }
  }

  /** Calls `isHealthy` once. An error or a timeout counts as unhealthy. */
  async #checkHealth(node: string, withinMs: number): Promise<{ readonly healthy: boolean; readonly cause?: unknown }> {
    try {
      const answer = await this.#withTimeout(withinMs, node, () => this.#actions.isHealthy(node));
      if (!answer) return { healthy: false };
      const cause = failureFromResult('isHealthy', answer, this.#warnOnce) ?? undefined;
      return { healthy: cause === undefined, cause };
    } catch (cause) {
      return { healthy: false, cause };
    }
  }

  /** Runs `action` with a timeout. @throws TimeoutError */
  #withTimeout<T>(ms: number, description: string, action: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const cancel = onFairTimeout(this.#clock, ms, () => reject(new TimeoutError(description, ms)));
      Promise.resolve().then(action).then(resolve, reject).finally(cancel);
    });
  }
}
