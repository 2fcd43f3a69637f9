/** Restarts a group of servers one at a time, without failing requests, and can roll back if a restart fails. */
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { checkList, checkOptionKeys, checkFunction } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { reasonOf } from '../../core/reason.ts';
import { systemClock } from '../../core/system.ts';
import { checkSignal, holdProcessUntil } from '../../core/waiting/index.ts';
import type { RestartActions, RestartStep, RollingRestartOptions } from './restart-options.ts';
import { RestartRunner, StepError } from './restart-runner.ts';

const OPTION_KEYS = `noticeMs idleDeadlineMs healthyDeadlineMs stepDeadlineMs settleMs pollMs requireOthers onProgress signal
  clock onError log`;

/** A restart has failed at a server. Code `rolling-restart-failed`; the outcome is that of its cause, or `failed`. */
export class RollingRestartError extends QuorateError {
  static override get name(): string {
    return 'RollingRestartError';
  }

  /** @internal */
  override ofQuorate?(): void {}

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
  // A missing action would otherwise show only after a server has been stopped.
  for (const name of ['drain', 'stop', 'start', 'isHealthy'] as const)
    checkFunction(`actions.${name}`, Reflect.get(actions, name));
  if (new Set(names).size < names.length) throw new InvalidOptionError('nodes', nodes, 'a list without duplicates');
  const runner = new RestartRunner(names, actions, options);
  await holdProcessUntil(options.clock ?? systemClock, restartAll(runner, names, options.signal));
}

async function restartAll(
  runner: RestartRunner,
  names: readonly string[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const restarted: string[] = [];
  for (const node of names) {
    checkSignal(signal);
    try {
      await runner.restartNode(node, restarted.length, names.length, 'restart');
      restarted.push(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      throw await rollBack(runner, error, restarted, names.length);
    }
  }
}

/**
 * Rolls back the failed node if it was stopped, then the restarted nodes in reverse order, but always an unhealthy node
 * before a healthy one. Stops at the first failure.
 */
async function rollBack(
  runner: RestartRunner,
  failed: StepError,
  restarted: readonly string[],
  total: number,
): Promise<RollingRestartError> {
  const rolledBack: string[] = [];
  const notRolledBack: { node: string; cause: unknown }[] = [];
  const wasStopped = !['check', 'drain', 'idle'].includes(failed.step);
  const pending = new Set(
    runner.canRollBack ? [...(wasStopped ? [failed.node] : []), ...[...restarted].reverse()] : [],
  );
  // Also roll back the failed node if it is still drained and therefore unhealthy. Only a restart undoes its drain, and
  // the other rollbacks wait for it to be healthy.
  if (pending.size > 0 && (await runner.isLeftDrained(failed.node))) pending.add(failed.node);
  let retriesLeft = pending.size;
  while (pending.size > 0) {
    const down = await runner.findDown(pending);
    const node = down ?? [...pending].find((candidate) => runner.drained.has(candidate)) ?? [...pending][0]!;
    try {
      const mode = down === undefined ? 'rollback' : 'repair';
      await runner.restartNode(node, rolledBack.length, rolledBack.length + pending.size, mode);
      rolledBack.push(node);
      pending.delete(node);
    } catch (error) {
      if (!(error instanceof StepError)) throw error;
      // If another node with the new version has crashed in the meantime, roll that node back first.
      if (error.step === 'check' && retriesLeft-- > 0 && (await runner.findDown(pending)) !== undefined) continue;
      notRolledBack.push({ node, cause: error.cause });
      break; // the same cause might take down the next server too
    }
  }
  const stillRestarted = restarted.filter((node) => !rolledBack.includes(node));
  const error = new RollingRestartError(failed, stillRestarted, rolledBack, notRolledBack, total);
  const isUntouched = failed.step === 'check' && restarted.length === 0;
  return isUntouched ? error : withUnknownOutcome(error, { staysRefusal: true });
}
