import { joinBytes } from '../../../../base/core/bytes.js';
import type { Effects, Input, Machine } from '../../../../base/core/machine.js';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.js';
import { entriesBytes, type LeaderLogRecord } from '../entry.js';
import { isReplication, type AppendEntries, type InstallSnapshot, type LeaderLogMessage } from '../messages.js';
import type { LeaderLogState } from '../state.js';
import { MAX_INFLIGHT_BYTES, MAX_INFLIGHT_MESSAGES } from '../../send-window.js';

type LogMachine = Machine<LeaderLogMessage, LeaderLogCommand, LeaderLogOutput, LeaderLogRecord, LeaderLogState>;
type Replication = AppendEntries | InstallSnapshot;

interface EarlyMessage {
  readonly message: Replication;
  /** The last log index, or the snapshot offset, that the message follows. */
  readonly position: number;
  readonly bytes: number;
}

/**
 * Wraps a machine, and keeps the appends and snapshot chunks that arrive before it can use them. They are delivered
 * again once the gap before them has closed. To the machine this looks like a network that duplicates messages.
 */
export class ReorderBuffer implements LogMachine {
  readonly #machine: LogMachine;
  readonly #isOrdered: boolean;
  readonly #state: LeaderLogState;
  /** The buffered messages, sorted by position: chunks while a snapshot is being received, otherwise appends. */
  #earlyMessages: EarlyMessage[] = [];

  /** @param isOrdered - whether the transport keeps the order, so that no append overtakes another */
  constructor(machine: LogMachine, isOrdered = false) {
    this.#isOrdered = isOrdered;
    this.#machine = machine;
    this.#state = machine.state();
  }

  get wakeAt(): number {
    return this.#machine.wakeAt;
  }

  state(): LeaderLogState {
    return this.#state;
  }

  take(): Effects<LeaderLogMessage, LeaderLogOutput, LeaderLogRecord> {
    return this.#machine.take();
  }

  step(input: Input<LeaderLogMessage, LeaderLogCommand>, now: number): void {
    if (input.type === 'message' && input.from === this.#state.leader && isReplication(input.message)) {
      this.#bufferIfEarly(input.message);
      this.#deliver(input.message, now);
    } else {
      this.#machine.step(input, now);
    }
    while (this.#earlyMessages.length > 0) {
      const { message, position } = this.#earlyMessages[0]!;
      if (!this.#isCurrent(message)) return void (this.#earlyMessages = []);
      if (this.#isEarly(position)) return;
      this.#earlyMessages.shift();
      this.#deliver(message, now);
    }
  }

  /** Whether a message belongs to the current leader, and to the snapshot that is being received, if any. */
  #isCurrent(message: Replication): boolean {
    const { leader, currentTerm, install } = this.#state;
    if (leader === null || message.term !== currentTerm) return false;
    if (install?.from !== leader) return message.type === 'appendEntries';
    return message.type === 'installSnapshot' && message.lastIncludedIndex === install.index;
  }

  #isEarly(position: number): boolean {
    const { leader, install, log } = this.#state;
    return install?.from === leader ? install.busy || position > install.offset : position > log.lastIndex;
  }

  #bufferIfEarly(message: Replication): void {
    const isAppend = message.type === 'appendEntries';
    const position = isAppend ? message.prevLogIndex : message.offset;
    if ((isAppend && this.#isOrdered) || !this.#isEarly(position) || !this.#isCurrent(message)) return;
    const bytes = isAppend ? entriesBytes(message.entries) : message.data.length;
    const before = this.#earlyMessages.findLastIndex((early) => early.position <= position);
    if (bytes === 0 || this.#earlyMessages[before]?.position === position) return;
    this.#earlyMessages.splice(before + 1, 0, { message, position, bytes });
    // If the buffer is too large, drop the messages with the highest positions. The byte limit is doubled because a
    // sender may exceed its flow-control window by one message.
    let total = 0;
    const firstOverLimit = this.#earlyMessages.findIndex((early) => (total += early.bytes) > 2 * MAX_INFLIGHT_BYTES);
    this.#earlyMessages.splice(firstOverLimit < 0 ? MAX_INFLIGHT_MESSAGES : firstOverLimit);
  }

  #deliver(message: Replication, now: number): void {
    const joined = message.type === 'installSnapshot' ? this.#withFollowingChunks(message) : message;
    this.#machine.step({ type: 'message', from: this.#state.leader!, message: joined }, now);
  }

  /** Joins the next chunk with those that follow it, so that one reply tells the leader where to continue. */
  #withFollowingChunks(first: InstallSnapshot): InstallSnapshot {
    const { install } = this.#state;
    if (!this.#isCurrent(first) || install!.busy || first.offset !== install!.offset) return first;
    const chunks = [first];
    for (let end = first.offset + first.data.length; this.#earlyMessages[0]?.position === end;) {
      const { message, bytes } = this.#earlyMessages.shift()!;
      chunks.push(message as InstallSnapshot);
      end += bytes;
    }
    if (chunks.length === 1) return first;
    return { ...first, data: joinBytes(chunks.map(({ data }) => data)), done: chunks.at(-1)!.done };
  }
}
