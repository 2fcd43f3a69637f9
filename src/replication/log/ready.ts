import { QuorateError, type QuorateErrorOptions } from '../../base/core/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import type { MemberProblem } from './problems.js';

/** The default timeout of `ready`: long enough to start all members by hand and elect a leader. */
export const READY_TIMEOUT_MS = 30_000;

/** Options of `ready`, which waits until a node is part of a working cluster. */
export interface ReadyOptions extends CallOptions {
  /**
   * How long to wait, in milliseconds; `Infinity` for no limit.
   * @defaultValue 30,000: long enough to start all members by hand and elect a leader
   */
  readonly timeoutMs?: number;
}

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

const NO_CAUSE =
  'no cause is known; try again. If this node stays behind the leader, large packets may be lost: ' +
  'see status().problems on the leader, and maxMessageBytes of the transport';

/** Lists the problems, grouped by remedy. */
function explain(problems: readonly MemberProblem[]): string {
  if (problems.length === 0) return NO_CAUSE;
  const messages = new Map<string, string[]>();
  for (const { message, remedy } of problems) messages.set(remedy, [...(messages.get(remedy) ?? []), message]);
  return Array.from(messages, ([remedy, causes]) => `${causes.join(', ')}; ${remedy}`).join('. ');
}
