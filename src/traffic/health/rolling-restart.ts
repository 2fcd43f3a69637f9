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
   * Unhealthy servers go first, even if `drain`, `inFlight` or `stop` fails for them.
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
  /**
   * How long a server may take to become healthy after `start`, in milliseconds. If it turns unhealthy during
   * `settleMs`, it gets this time once more.
   *
   * @defaultValue 60000
   */
  readonly healthyDeadlineMs?: number;
  /** The timeout for each call of `drain`, `stop`, `start` and `admit`, in milliseconds. @defaultValue 60000 */
  readonly stepDeadlineMs?: number;
  /**
   * How long a server must stay healthy before the next one is restarted. With `admit`, it must do so both before that
   * call and after it, since a release may fail only under traffic.
   *
   * @defaultValue 0
   */
  readonly settleMs?: number;
  /** How often to ask whether a server is idle or healthy. @defaultValue 100 */
  readonly pollMs?: number;
  /** Whether all other servers must be healthy to drain or stop one, even in a rollback. @defaultValue true */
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

/** How long a drained server waits for the others to be healthy. Draining a leader can disturb them briefly. */
const RECHECK_MS = 5000;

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
      await restart.restartNode(node, restarted.length, names.length, 'restart');
      restarted.push(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      throw await rollBack(restart, error, restarted, names.length);
    }
  }
}

/**
 * Rolls back the failed node if it was stopped, then the restarted nodes in reverse order, but always an unhealthy node
 * before a healthy one. Stops at the first failure.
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
  const pending = new Set(
    restart.canRollBack ? [...(wasStopped ? [failed.node] : []), ...[...restarted].reverse()] : [],
  );
  // A node that is unhealthy because it was left drained would block the others, and only a restart undoes its drain.
  if (pending.size > 0 && (await restart.isLeftDrained(failed.node))) pending.add(failed.node);
  let retriesLeft = pending.size;
  while (pending.size > 0) {
    const down = await restart.findDown(pending);
    const node = down ?? [...pending].find((one) => restart.drained.has(one)) ?? [...pending][0]!;
    try {
      const mode = down === undefined ? 'rollback' : 'repair';
      await restart.restartNode(node, rolledBack.length, rolledBack.length + pending.size, mode);
      rolledBack.push(node);
      pending.delete(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      // If the release has crashed on another node in the meantime, that node goes first.
      if (error.step === 'check' && retriesLeft-- > 0 && (await restart.findDown(pending)) !== undefined) continue;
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

/** Runs a part of a step. @throws StepError */
async function runStep(node: string, step: RestartStep, action: () => unknown): Promise<void> {
  try {
    await action();
  } catch (cause) {
    throw new StepError(node, step, cause);
  }
}

interface Health {
  readonly healthy: boolean;
  readonly cause?: unknown;
}

/** `repair` is the rollback of a node that is already down, and so need not wait for the others to be healthy. */
type RestartMode = 'restart' | 'rollback' | 'repair';

/** Runs the steps of one rolling restart. */
class RestartRunner {
  /** Nodes that were drained, and neither stopped nor admitted since. They may run although they fail their checks. */
  readonly drained = new Set<string>();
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

  async isLeftDrained(node: string): Promise<boolean> {
    return this.drained.has(node) && !(await this.#isHealthy(node));
  }

  /** Returns the first node that is unhealthy without being drained. */
  async findDown(nodes: Iterable<string>): Promise<string | undefined> {
    for (const node of nodes) if (!this.drained.has(node) && !(await this.#isHealthy(node))) return node;
    return undefined;
  }

  /** Restarts a node. @throws StepError, the reason of the signal */
  async restartNode(node: string, done: number, total: number, mode: RestartMode): Promise<void> {
    const actions = this.#actions;
    const { healthyDeadlineMs, settleMs } = this.#times;
    const rollingBack = mode !== 'restart';
    const signal = rollingBack ? undefined : this.#options.signal;
    const step = (name: RestartStep, action: () => unknown): Promise<void> => {
      this.#reportProgress({ node, step: name, done, total, rollingBack });
      return runStep(node, name, action);
    };
    const timed = (name: RestartStep, action: () => unknown): Promise<void> =>
      step(name, () => this.#withTimeout(this.#times.stepDeadlineMs, `the step "${name}" of ${node}`, action));
    const admit = async (): Promise<void> => {
      await timed('admit', () => actions.admit?.(node));
      if (actions.admit) this.drained.delete(node);
    };
    // A crashed server cannot be drained or stopped, which must not prevent its rollback.
    const continueIfDown = async (error: StepError): Promise<void> => {
      if (!rollingBack || (await this.#isHealthy(node))) throw error;
      this.#report(error.cause, node, error.step === 'idle' ? 'inFlight' : error.step);
    };

    if (mode === 'restart') await step('check', () => this.#checkOthers(node, 0));
    if (mode === 'rollback') await runStep(node, 'check', () => this.#checkOthers(node, healthyDeadlineMs));
    try {
      await timed('drain', () => actions.drain(node)).catch(continueIfDown);
      this.drained.add(node);
      await step('idle', () => this.#untilIdle(node, signal)).catch(continueIfDown);
      // Another server may have failed while this one was draining. Wait longer if giving up would leave it drained.
      const canUndoDrain = actions.admit !== undefined || rollingBack || (this.canRollBack && done > 0);
      const recheckMs = canUndoDrain ? RECHECK_MS : Math.max(RECHECK_MS, healthyDeadlineMs);
      if (mode !== 'repair' || (await this.#isHealthy(node)))
        await runStep(node, 'check', () => this.#checkOthers(node, recheckMs, signal));
    } catch (error) {
      // The server is still running, so readmit it. The caller gets the original error.
      await admit().catch(({ cause }: StepError) => this.#report(cause, node, 'admit'));
      throw error;
    }
    if (signal?.aborted) {
      await admit();
      throw signal.reason;
    }
    await timed('stop', () => actions.stop(node)).catch(continueIfDown);
    this.drained.delete(node);
    await timed('start', () => (rollingBack ? actions.startPrevious!(node) : actions.start(node)));
    await step('healthy', () => this.#untilHealthy(node));
    await admit();
    if (actions.admit && settleMs > 0) await runStep(node, 'healthy', () => this.#untilHealthy(node));
    this.#reportProgress({ node, step: 'done', done: done + 1, total, rollingBack });
  }

  #reportProgress(progress: RestartProgress): void {
    try {
      this.#options.onProgress?.(progress);
    } catch (error) {
      this.#report(error, progress.node, 'onProgress');
    }
  }

  /** Waits until all other nodes are healthy, or the signal aborts. @throws if that takes longer than `withinMs` */
  async #checkOthers(node: string, withinMs: number, signal?: AbortSignal): Promise<void> {
    if (this.#options.requireOthers === false) return;
    const deadline = this.#clock.now() + withinMs;
    while (!signal?.aborted) {
      const error = await this.#findErrorOfOthers(node);
      if (error === undefined) return;
      const remainingMs = deadline - this.#clock.now();
      if (remainingMs <= 0) throw error;
      await sleepInBackground(this.#clock, Math.min(this.#times.pollMs, remainingMs), signal);
    }
  }

  async #findErrorOfOthers(node: string): Promise<Error | undefined> {
    for (const other of this.#nodes) {
      if (other === node) continue;
      const { healthy, cause } = await this.#checkHealth(other, this.#times.stepDeadlineMs);
      if (!healthy)
        return new Error(`${other} is not healthy; repair it first, or set requireOthers to false`, { cause });
    }
    return undefined;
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

  /** Waits until the node has been healthy for `settleMs`. The deadline applies only while it is unhealthy. */
  async #untilHealthy(node: string): Promise<void> {
    const { healthyDeadlineMs } = this.#times;
    await this.#untilCheckPasses(node, this.#clock.now() + healthyDeadlineMs);
    let deadline: number | undefined; // shared by all relapses, so that a crash loop ends the wait
    for (;;) {
      const { healthy, cause } = await this.#settle(node);
      if (healthy) return;
      deadline ??= this.#clock.now() + healthyDeadlineMs;
      if (this.#clock.now() >= deadline)
        throw new TimeoutError(`waiting for ${node} to stay healthy`, healthyDeadlineMs, { cause });
      await this.#untilCheckPasses(node, deadline);
    }
  }

  async #untilCheckPasses(node: string, deadline: number): Promise<void> {
    let lastError: unknown;
    for (;;) {
      const { healthy, cause } = await this.#checkHealth(node, Math.max(0, deadline - this.#clock.now()));
      if (healthy) return;
      const now = this.#clock.now();
      // The deadline cuts the last check short, so an earlier error is more informative.
      lastError = now < deadline ? cause : (lastError ?? cause);
      if (now >= deadline)
        throw new TimeoutError(`waiting for ${node} to be healthy`, this.#times.healthyDeadlineMs, {
          cause: lastError,
        });
      await sleep(this.#clock, Math.min(this.#times.pollMs, deadline - now));
    }
  }

  /** Checks a healthy node for `settleMs`, or until a check fails. Returns the last result. */
  async #settle(node: string): Promise<Health> {
    const settledAt = this.#clock.now() + this.#times.settleMs;
    let health: Health = { healthy: true };
    while (health.healthy && this.#clock.now() < settledAt) {
      await sleep(this.#clock, Math.min(this.#times.pollMs, this.#times.settleMs));
      health = await this.#checkHealth(node, this.#times.healthyDeadlineMs);
    }
    return health;
  }

  async #isHealthy(node: string): Promise<boolean> {
    return (await this.#checkHealth(node, this.#times.stepDeadlineMs)).healthy;
  }

  /** Calls `isHealthy` once. An error or a timeout counts as unhealthy. */
  async #checkHealth(node: string, withinMs: number): Promise<Health> {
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
