import type { Clock } from '../../core/clock.ts';
import { QuorateError, type QuorateErrorOptions } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Warner } from '../../core/report.ts';
import { watchTimeout } from '../../core/waiting/index.ts';
import { checkReadyOptions, type ReadyOptions } from '../requests/ready-options.ts';
import { failureProblem, type MemberProblem } from './problems.ts';

export { READY_TIMEOUT_MS, type ReadyOptions } from '../requests/ready-options.ts';

/**
 * The node is not part of a working cluster. Code `not-ready`. The message gives the cause and the remedy, and
 * `problems` has both as data.
 */
export class NotReadyError extends QuorateError {
  static override get name(): string {
    return 'NotReadyError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The problems that keep the node from working, as in its status. */
  readonly problems: readonly MemberProblem[];

  constructor(summary: string, problems: readonly MemberProblem[], options: QuorateErrorOptions = {}) {
    super('not-ready', `${summary}: ${explain(problems)}`, options);
    this.problems = problems;
  }
}

/** How {@link waitUntilReady} examines a node. */
interface Readiness {
  readonly driver: { readonly over: Error | null; readonly failed: Error | null; requireOpen(): void };
  /** Whether a call could succeed now. An error ends the wait. */
  readonly probe: (signal: AbortSignal) => boolean | Promise<boolean>;
  /** Waits between two probes. Resolves early if the signal aborts. */
  readonly pause: (signal: AbortSignal) => Promise<unknown>;
  readonly problems: () => readonly MemberProblem[];
}

/**
 * The method `ready` of all consensus nodes: probes until the node works.
 *
 * @throws NotReadyError when the wait times out or the node fails; ClosedError; the signal's reason
 */
export async function waitUntilReady(
  node: { readonly transport: { readonly id: NodeId }; readonly clock: Clock; readonly reporter: Warner },
  options: ReadyOptions = {},
  { driver, probe, pause, problems }: Readiness,
): Promise<void> {
  const { timeoutMs, signal } = checkReadyOptions(options, node.reporter);
  const { id } = node.transport;
  const controller = new AbortController();
  const giveUp = (): void => controller.abort();
  const unwatch = watchTimeout({ clock: node.clock, timeoutMs, signal }, giveUp, giveUp);
  try {
    while (!controller.signal.aborted) {
      const isOpen = driver.over === null; // A read on a closed node would hang until its timeout.
      if (isOpen && (await probe(controller.signal))) return;
      const cause = driver.failed;
      if (cause !== null) throw new NotReadyError(`${id} has failed`, [failureProblem(id, cause)], { cause });
      driver.requireOpen();
      await pause(controller.signal);
    }
    signal?.throwIfAborted();
    throw new NotReadyError(`${id} is not ready after ${timeoutMs} ms`, problems());
  } finally {
    unwatch();
  }
}

const NO_CAUSE =
  'no cause is known; try again. If this node stays behind the leader, large packets may be lost: ' +
  'see status().problems on the leader, and maxMessageBytes of the transport';

/** Lists the problems, grouped by remedy. */
function explain(problems: readonly MemberProblem[]): string {
  if (problems.length === 0) return NO_CAUSE;
  const messages = new Map<string, string[]>();
  for (const { message, remedy } of problems) messages.getOrInsert(remedy, []).push(message);
  return Array.from(messages, ([remedy, causes]) => `${causes.join(', ')}; ${remedy}`).join('. ');
}
