import {
  checkNumber,
  checkOptions,
  QuorateError,
  type Clock,
  type NodeId,
  type QuorateErrorOptions,
} from '../../core/index.js';
import { checkSignal, watchLimit } from '../../waiting/index.js';
import { checkCallOptions, type CallOptions } from '../requests/call-options.js';
import type { MemberProblem } from './problems.js';

/** Members that are started together are up within seconds of each other, and an election takes two more. */
const TIMEOUT_MS = 30_000;

/** How to wait for a node of a replicated log. */
export interface ReadyOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds; `Infinity` for as long as it takes.
   * @defaultValue 30,000: time to start all members by hand, and for an election
   */
  readonly timeoutMs?: number;
}

/**
 * A node does not take part in a working cluster. Code `not-ready`. The message says why nothing happens and what to do, and
 * `problems` has the same for programs.
 */
export class NotReadyError extends QuorateError {
  static override get name(): string {
    return 'NotReadyError';
  }

  /** What keeps the node from its work, as in its status. */
  readonly problems: readonly MemberProblem[];

  constructor(what: string, problems: readonly MemberProblem[], options: QuorateErrorOptions = {}) {
    super('not-ready', `${what}: ${explain(problems)}`, options);
    this.problems = problems;
  }
}

/** Each remedy once, behind all that it is for. */
function explain(problems: readonly MemberProblem[]): string {
  if (problems.length === 0) return 'nothing is known to be wrong; try again';
  const messages = new Map<string, string[]>();
  for (const { message, remedy } of problems) messages.set(remedy, [...(messages.get(remedy) ?? []), message]);
  return Array.from(messages, ([remedy, wrong]) => `${wrong.join(', ')}; ${remedy}`).join('. ');
}

/** What {@link untilReady} needs of a node. */
export interface ReadyNode {
  readonly id: NodeId;
  readonly clock: Clock;
  /** Whether a linearizable read succeeds, and this node is a member. Never rejects. */
  readonly takesPart: (options: CallOptions) => Promise<boolean>;
  /** Resolves after a while, or when the signal aborts. */
  readonly pause: (signal: AbortSignal) => Promise<void>;
  /** Why the node is over, if it failed. */
  readonly failed: () => Error | null;
  /** @throws ClosedError when the node was closed */
  readonly requireOpen: () => void;
  readonly problems: () => readonly MemberProblem[];
}

/** Resolves when a linearizable read succeeded at a node. @throws NotReadyError, ClosedError, and the reason of the signal */
export async function untilReady(node: ReadyNode, options: ReadyOptions = {}): Promise<void> {
  const { timeoutMs = TIMEOUT_MS } = checkOptions('options', options);
  if (timeoutMs !== Infinity) checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
  checkCallOptions('ready', options, 'signal timeoutMs');
  const signal = checkSignal(options.signal);
  const end = new AbortController();
  const giveUp = (): void => end.abort();
  const unwatch = watchLimit({ clock: node.clock, timeoutMs, signal }, giveUp, giveUp);
  try {
    while (!end.signal.aborted) {
      if (await node.takesPart({ signal: end.signal })) return;
      const cause = node.failed();
      if (cause !== null) throw new NotReadyError(`${node.id} is over`, node.problems(), { cause });
      node.requireOpen();
      await node.pause(end.signal);
    }
    signal?.throwIfAborted();
    throw new NotReadyError(`${node.id} is not ready after ${timeoutMs} ms`, node.problems());
  } finally {
    unwatch();
  }
}
