/** Takes one server at a time through the steps of a restart or a rollback. */
import type { Cancel, Clock } from '../../core/clock.ts';
import { TimeoutError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { type Report, Reporter } from '../../core/report.ts';
import { throwIfFailure } from '../../core/response.ts';
import { systemClock } from '../../core/system.ts';
import { sleep, sleepInBackground } from '../../core/waiting/index.ts';
import { failureFromResult } from './check-results.ts';
import { onFairTimeout } from './fair-timeout.ts';
import type { RestartActions, RestartProgress, RestartStep, RollingRestartOptions } from './restart-options.ts';

/** How long a drained server waits for the others to be healthy. Draining a leader can disturb them briefly. */
const RECHECK_MS = 5000;

/** A health request that gets no answer is repeated this often within its timeout, but at most once a second. */
const CALLS_PER_CHECK = 4;
const MIN_REPEAT_MS = 1000;

/** The step at which a server's restart failed. */
export class StepError extends Error {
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
export class RestartRunner {
  /**
   * The nodes that are currently drained. Draining may make a node fail its health check although it is still running.
   */
  readonly drained = new Set<string>();
  readonly #nodes: readonly string[];
  readonly #actions: RestartActions;
  readonly #options: RollingRestartOptions;
  readonly #clock: Clock;
  readonly #report: Report<[node: string, call: string]>;
  readonly #durations: Readonly<Record<keyof RollingRestartOptions & `${string}Ms`, number>>;

  constructor(nodes: readonly string[], actions: RestartActions, options: RollingRestartOptions) {
    this.#nodes = nodes;
    this.#actions = actions;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const fieldsOf = (node: string, call: string): Record<string, string> => ({ node, call });
    this.#report = new Reporter<[string, string]>(options).failures('a call in a rolling restart failed', fieldsOf);
    this.#durations = {
      noticeMs: checkNumber('noticeMs', options.noticeMs ?? 7000, { min: 0 }),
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

  /** Whether a node is still drained, and fails its health check. */
  async isLeftDrained(node: string): Promise<boolean> {
    return this.drained.has(node) && !(await this.#isHealthy(node));
  }

  /** Returns the first node that is unhealthy without being drained. */
  async findDown(nodes: Iterable<string>): Promise<string | undefined> {
    for (const node of nodes) if (!this.drained.has(node) && !(await this.#isHealthy(node))) return node;
    return undefined;
  }

  /**
   * Restarts a node. `done` and `total` count servers, for the progress report.
   *
   * @throws StepError, the reason of the signal
   */
  async restartNode(node: string, done: number, total: number, mode: RestartMode): Promise<void> {
    const actions = this.#actions;
    const { healthyDeadlineMs, settleMs } = this.#durations;
    const rollingBack = mode !== 'restart';
    const signal = rollingBack ? undefined : this.#options.signal;
    const step = (name: RestartStep, action: () => unknown): Promise<void> => {
      this.#reportProgress({ node, step: name, done, total, rollingBack });
      return runStep(node, name, action);
    };
    const stepWithTimeout = (name: RestartStep, action: () => unknown): Promise<void> =>
      step(name, async () => {
        const description = `the step "${name}" of ${node}`;
        throwIfFailure(description, await this.#withTimeout(this.#durations.stepDeadlineMs, description, action));
      });
    const admit = async (): Promise<void> => {
      await stepWithTimeout('admit', () => actions.admit?.(node));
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
      await stepWithTimeout('drain', () => actions.drain(node)).catch(continueIfDown);
      this.drained.add(node);
      await step('idle', () => this.#untilIdle(node, signal)).catch(continueIfDown);
      // Check the other servers again, since one may have failed during the drain. If the drain cannot be undone, wait
      // longer before giving up, because this server would stay out of service.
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
    await stepWithTimeout('stop', () => actions.stop(node)).catch(continueIfDown);
    this.drained.delete(node);
    await stepWithTimeout('start', () => (rollingBack ? actions.startPrevious!(node) : actions.start(node)));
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
      const error = await this.#findUnhealthyPeerError(node);
      if (error === undefined) return;
      const remainingMs = deadline - this.#clock.now();
      if (remainingMs <= 0) throw error;
      await sleepInBackground(this.#clock, Math.min(this.#durations.pollMs, remainingMs), signal);
    }
  }

  async #findUnhealthyPeerError(node: string): Promise<Error | undefined> {
    for (const other of this.#nodes) {
      if (other === node) continue;
      const { healthy, cause } = await this.#checkHealth(other, this.#durations.stepDeadlineMs);
      if (!healthy)
        return new Error(`${other} is not healthy; repair it first, or set requireOthers to false`, { cause });
    }
    return undefined;
  }

  /** Waits until the server is idle, the deadline passes, or the signal aborts. */
  async #untilIdle(node: string, signal: AbortSignal | undefined): Promise<void> {
    await sleepInBackground(this.#clock, this.#durations.noticeMs, signal);
    const deadline = this.#clock.now() + this.#durations.idleDeadlineMs;
    for (;;) {
      const remainingMs = deadline - this.#clock.now();
      if (remainingMs <= 0 || signal?.aborted) return;
      const description = `the call inFlight(${node})`;
      const inFlight = await this.#withTimeout(this.#durations.stepDeadlineMs, description, () =>
        this.#actions.inFlight?.(node),
      );
      if (inFlight === 0) return;
      await sleepInBackground(this.#clock, Math.min(this.#durations.pollMs, remainingMs), signal);
    }
  }

  /** Waits until the node has been healthy for `settleMs`. The deadline applies only while it is unhealthy. */
  async #untilHealthy(node: string): Promise<void> {
    const { healthyDeadlineMs } = this.#durations;
    await this.#untilCheckPasses(node, this.#clock.now() + healthyDeadlineMs);
    let deadline: number | undefined; // set only once, so that a crash-looping server eventually times out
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
        throw new TimeoutError(`waiting for ${node} to be healthy`, this.#durations.healthyDeadlineMs, {
          cause: lastError,
        });
      await sleep(this.#clock, Math.min(this.#durations.pollMs, deadline - now));
    }
  }

  /** Checks a healthy node for `settleMs`, or until a check fails. Returns the last result. */
  async #settle(node: string): Promise<Health> {
    const settledAt = this.#clock.now() + this.#durations.settleMs;
    let health: Health = { healthy: true };
    while (health.healthy && this.#clock.now() < settledAt) {
      await sleep(this.#clock, Math.min(this.#durations.pollMs, this.#durations.settleMs));
      health = await this.#checkHealth(node, this.#durations.healthyDeadlineMs);
    }
    return health;
  }

  async #isHealthy(node: string): Promise<boolean> {
    return (await this.#checkHealth(node, this.#durations.stepDeadlineMs)).healthy;
  }

  /** Calls `isHealthy`, and again while that call hangs. An error or a timeout counts as unhealthy. */
  async #checkHealth(node: string, withinMs: number): Promise<Health> {
    let cancelRepeat: Cancel | undefined;
    // The first call decides, since it may only be slow. A repeated call can only end the wait with a success.
    const ask = (): Promise<boolean> =>
      new Promise((resolve, reject) => {
        const repeat = (callsLeft: number): void => {
          cancelRepeat = this.#clock.after(Math.max(withinMs / CALLS_PER_CHECK, MIN_REPEAT_MS), () => {
            if (callsLeft > 1) repeat(callsLeft - 1);
            const answer = new Promise((settle) => settle(this.#actions.isHealthy(node)));
            answer.then((isHealthy) => isHealthy === true && resolve(true)).catch(() => {});
          });
        };
        repeat(CALLS_PER_CHECK - 1);
        Promise.resolve(this.#actions.isHealthy(node)).then(resolve, reject);
      });
    try {
      const answer = await this.#withTimeout(withinMs, node, ask);
      if (!answer) return { healthy: false };
      const cause = failureFromResult('isHealthy', answer) ?? undefined;
      return { healthy: cause === undefined, cause };
    } catch (cause) {
      return { healthy: false, cause };
    } finally {
      cancelRepeat?.();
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
