import { OverloadedError, QuorateError, TimeoutError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { RegisterOutput } from './commands.ts';
import type { ResolvedRegisterOptions } from './options.ts';

/**
 * A change function threw, or returned a value that cannot be stored; the register is unchanged. Code
 * `change-rejected`. The message includes the function's error message.
 */
export class ChangeRejectedError extends QuorateError {
  static override get name(): string {
    return 'ChangeRejectedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** What the function threw, as a string. */
  readonly reason: string;

  constructor(reason: string) {
    super('change-rejected', `the change was rejected: ${reason}`);
    this.reason = reason;
  }
}

/** The operations that a caller can request. */
export type CallType = 'change' | 'read' | 'delete';

const CALLS: Readonly<Record<CallType, string>> = { change: 'the change', read: 'the read', delete: 'the deletion' };

/**
 * The error for a call that failed, or whose outcome is unknown.
 *
 * @param limits - the known message size limits of the members, in bytes
 * @param unreachable - returns the members that this node has no connection to
 */
export function callError(
  type: CallType,
  output: RegisterOutput & { type: 'failed' | 'unknown' },
  options: ResolvedRegisterOptions,
  limits: Readonly<Record<NodeId, number>> = {},
  unreachable: () => readonly NodeId[] = () => [],
): QuorateError {
  const { changeTimeoutMs, maxPendingChanges, maxRegisters, maxValueBytes } = options;
  switch (output.reason) {
    case 'rejected':
      return new ChangeRejectedError(output.cause ?? '');
    case 'too-large':
      return new QuorateError(
        'too-large',
        output.cause === null
          ? `the value would have more than ${maxValueBytes} bytes, see maxValueBytes`
          : `the value would have more than ${output.cause} bytes, the most that member ${memberWithLowestLimit(limits)} accepts in a message: raise the limit of its transport (maxFrameBytes over TCP and WebSocket, else maxMessageBytes)`,
      );
    case 'overloaded':
      return new OverloadedError('pending changes', maxPendingChanges);
    case 'full':
      return new QuorateError('too-many-registers', fullMessage(maxRegisters, unreachable()), { outcome: output.type });
    case 'timeout':
      return new TimeoutError(CALLS[type], changeTimeoutMs, { outcome: output.type });
    case 'exhausted':
      return new QuorateError(
        'ballots-exhausted',
        'a member sent the highest possible ballot, which only a broken or foreign program does; check who can connect',
        {
          outcome: output.type,
        },
      );
    case 'superseded':
      return new QuorateError(
        'superseded',
        'later changes have replaced the result of this one; do not retry it, but read the register',
        {
          outcome: 'unknown',
        },
      );
  }
}

function fullMessage(maxRegisters: number, unreachable: readonly NodeId[]): string {
  const message = `there are ${maxRegisters} registers already: delete some`;
  if (unreachable.length === 0) return message;
  return `${message}; deleted registers count until every member has learned of the deletion, so start or reconnect ${unreachable.join(', ')}`;
}

function memberWithLowestLimit(limits: Readonly<Record<NodeId, number>>): NodeId | undefined {
  return Object.entries(limits).sort(([, a], [, b]) => a - b)[0]?.[0];
}
