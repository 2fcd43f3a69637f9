import type { NodeId } from '../../../../base/core/node-id.ts';
import type { DropReason } from '../../../../base/core/transport.ts';
import { inMicrotask } from '../../../../base/core/microtask.ts';
import type { MessageLimits } from '../../../log/message-limits.ts';
import type { LeaderLogCommand } from '../commands.ts';
import type { LeaderLogMessage } from '../messages.ts';

type DropReport = 'unreachable' | 'snapshotFailed';

/**
 * The command that tells the machine that this message was dropped. Returns `null` for heartbeats and replies, because
 * later messages repeat their content.
 */
function dropReportFor(message: LeaderLogMessage): DropReport | null {
  if (message.type === 'installSnapshot') return 'snapshotFailed';
  return message.type === 'appendEntries' && message.entries.length > 0 ? 'unreachable' : null;
}

/**
 * Notifies the leader's machine of messages that the transport dropped, so that the machine resends them without
 * waiting for replies. Reports are coalesced in a microtask, to at most one per member.
 */
export class DroppedMessages {
  readonly #limits: () => MessageLimits;
  readonly #submit: (command: LeaderLogCommand) => void;
  readonly #reports = new Map<NodeId, DropReport>();

  constructor(limits: () => MessageLimits, submit: (command: LeaderLogCommand) => void) {
    this.#limits = limits;
    this.#submit = submit;
  }

  /** Records a message that the transport dropped without sending. */
  record(to: NodeId, message: LeaderLogMessage, reason?: DropReason): void {
    if (reason === 'too-large' && message.type === 'appendEntries') this.#limits().refused(to, message.entries);
    const report = dropReportFor(message);
    if (report === null) return;
    if (this.#reports.size === 0) inMicrotask(() => this.#flush());
    this.#reports.set(to, report);
  }

  #flush(): void {
    for (const [peer, type] of this.#reports) {
      // Report the peer's current message size limit to the machine, since the message may have been too large.
      this.#limits().submitLimits(peer);
      this.#submit({ type, peer });
    }
    this.#reports.clear();
  }
}
