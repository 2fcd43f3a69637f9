import { checkFunction, checkNumber, tell } from '../../core/index.js';
import { warnings } from '../../host/internal.js';
import type { MessageTable, StoredMessage } from './message-table.js';
import { toFailing, type FailingMessage } from './message.js';
import { checkPauses, type Pauses } from './pauses.js';

/** What happens when messages fail. */
export interface FailureOptions {
  /** How long a message waits after each failure, in milliseconds; after further ones, the last pause again. @defaultValue 1 s, doubled up to 10 minutes */
  readonly pausesMs?: Pauses;
  /** After how many failures of a message, and at each further one, `onAlarm` is called. @defaultValue 10: after about 9 minutes */
  readonly alarmAfter?: number;
  /**
   * Called for a message that fails too often. It is tried again all the same, until you decide otherwise.
   *
   * @defaultValue each reason is printed as a warning, at the first failure
   */
  readonly onAlarm?: (message: FailingMessage) => void;
}

const DOUBLING: Pauses = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600].map((seconds) => seconds * 1000);

/** Lets messages that fail wait for longer and longer, without an end. @throws InvalidOptionError */
export function retryForever(
  table: MessageTable,
  { pausesMs = DOUBLING, alarmAfter = 10, onAlarm }: FailureOptions,
): (message: StoredMessage, error: unknown) => Promise<void> {
  checkPauses('pausesMs', pausesMs);
  checkNumber('alarmAfter', alarmAfter, { min: 1 });
  if (onAlarm !== undefined) checkFunction('onAlarm', onAlarm);
  const warn = warnings(table.database.clock);
  return async (message, error) => {
    const pauseMs = pausesMs[Math.min(message.attempts, pausesMs.length - 1)]!;
    const failed = await table.postpone(message, pauseMs, error);
    if (onAlarm === undefined) warn(failureText(table, failed));
    else if (failed.attempts >= alarmAfter) tell(() => onAlarm(toFailing(failed)));
  };
}

/** What is printed of messages that fail: the same for all with one reason. */
export function failureText({ name }: MessageTable, { reason }: StoredMessage): string {
  return `messages of ${name} fail, and are sent again later: ${reason}; failing() lists them, and onAlarm reports them`;
}
