import type { NodeId } from '../../../../base/core/node-id.js';
import type { Channel } from '../../../../base/core/transport.js';
import { maxPayloadBytes } from '../../../../io/driver/group.js';
import type { LeaderLogCommand } from '../commands.js';
import type { LeaderLogMessage } from '../messages.js';

type Report = 'unreachable' | 'snapshotFailed';

/** What the loss of a message means to the machine. Of heartbeats and answers nothing is lost: the next ones say the same. */
function reportOf(message: LeaderLogMessage): Report | null {
  if (message.type === 'installSnapshot') return 'snapshotFailed';
  return message.type === 'appendEntries' && message.entries.length > 0 ? 'unreachable' : null;
}

/**
 * Tells the machine of a leader which members its messages did not leave for, so that it sends them again without waiting for
 * answers that cannot come. One report for each member and turn, however many messages a full queue or a lost connection cost.
 */
export class DroppedMessages {
  readonly #channel: Channel;
  readonly #submit: (command: LeaderLogCommand) => void;
  readonly #reports = new Map<NodeId, Report>();

  constructor(channel: Channel, submit: (command: LeaderLogCommand) => void) {
    this.#channel = channel;
    this.#submit = submit;
  }

  /** The transport dropped a message at once. */
  note(to: NodeId, message: LeaderLogMessage): void {
    const report = reportOf(message);
    if (report === null) return;
    if (this.#reports.size === 0) queueMicrotask(() => this.#tell());
    this.#reports.set(to, report);
  }

  #tell(): void {
    for (const [peer, type] of this.#reports) {
      this.#submit({ type: 'limit', peer, maxBytes: maxPayloadBytes(this.#channel, [peer]) }); // it may have been too large
      this.#submit({ type, peer });
    }
    this.#reports.clear();
  }
}
