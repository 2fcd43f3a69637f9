import type { NumberedChannel } from './channel-numbers.ts';
import { CONTROL } from './frame.ts';
import { SendBuffer } from './send-buffer.ts';

/** How many bytes of one channel are written before the other channels get their turn. */
const TURN_BYTES = 1 << 16;

/** The channel of a message. */
export type OutboundChannel = Pick<NumberedChannel, 'name' | 'number' | 'queueName' | 'hasFlowControl'>;

/** One turn of a backlog. It announces its own channel names, so it can be written after any other turn. */
interface Turn {
  readonly buffer: SendBuffer;
  readonly announced: string[];
  readonly hasFlowControl: boolean;
}

/**
 * The frames that wait for a connection's next write. Normally all collect in one buffer, in order. Once that holds
 * {@link TURN_BYTES}, further messages wait in a backlog per channel, and each write takes one turn from each backlog.
 * So bulk data on one channel delays a heartbeat on another by a turn, not by the whole queue.
 */
export class Outbox {
  /** The size of the waiting frames, and of those taken for a write that has not finished. */
  queuedBytes = 0;
  /** Whether messages must wait, except on channels with their own flow control. */
  isPaused = false;
  /** The bytes in the last write that belong to channels without flow control. */
  uncontrolledBytes = 0;
  #shared = new SendBuffer();
  #sharedUncontrolledBytes = 0;
  /** Replaces `#shared` while that is being written. */
  #spare = new SendBuffer();
  /** The channel names that the peer knows once it has read `#shared`, by channel number. */
  readonly #announced: string[] = [];
  readonly #backlogs = new Map<string, Turn[]>();

  /** Whether a frame can be taken. */
  get isReady(): boolean {
    return this.#shared.used > 0 || this.#backlogs.values().some(([turn]) => this.#mayWrite(turn!));
  }

  /** Whether a message is large, or its channel has more than one turn waiting. */
  isBulk({ queueName }: OutboundChannel, body: Uint8Array): boolean {
    return body.length > TURN_BYTES || (this.#backlogs.get(queueName)?.length ?? 0) > 1;
  }

  /** Queues a control frame ahead of all backlogs. */
  addControl(body: Uint8Array): void {
    this.queuedBytes += this.#shared.append(CONTROL, body);
  }

  /** Queues a copy of a message, after the name of its channel if necessary. */
  add(channel: OutboundChannel, body: Uint8Array): void {
    const isShared =
      this.#shared.used < TURN_BYTES && !this.#backlogs.has(channel.queueName) && this.#mayWrite(channel);
    const turn = isShared ? null : this.#lastTurn(channel);
    if (isShared && !channel.hasFlowControl) this.#sharedUncontrolledBytes += body.length;
    const buffer = turn?.buffer ?? this.#shared;
    const announced = turn?.announced ?? this.#announced;
    const { name, number } = channel;
    if (announced[number] !== name) this.queuedBytes += buffer.append(CONTROL, encodeChannelName(number, name));
    announced[number] = name;
    this.queuedBytes += buffer.append(number, body);
  }

  /** Takes the buffers for the next write. Pass them to {@link release} before the next call. */
  take(): SendBuffer[] {
    const buffers = this.#shared.used === 0 ? [] : [this.#shared];
    [this.#shared, this.#spare] = [this.#spare, this.#shared];
    this.uncontrolledBytes = this.#sharedUncontrolledBytes;
    this.#sharedUncontrolledBytes = 0;
    for (const [name, turns] of this.#backlogs) {
      if (!this.#mayWrite(turns[0]!)) continue;
      const { buffer, hasFlowControl } = turns.shift()!;
      buffers.push(buffer);
      if (!hasFlowControl) this.uncontrolledBytes += buffer.used;
      if (turns.length === 0) this.#backlogs.delete(name);
      this.#announced.length = 0; // the turn may give a number to another channel
    }
    return buffers;
  }

  /** Frees the buffers of a finished write, and returns their size. */
  release(buffers: readonly SendBuffer[]): number {
    let bytes = 0;
    for (const buffer of buffers) {
      bytes += buffer.used;
      buffer.clear();
    }
    this.queuedBytes -= bytes;
    return bytes;
  }

  /** Takes all waiting frames, even during a write. */
  takeAll(): SendBuffer[] {
    const turns = [...this.#backlogs.values()].flat();
    const buffers = [this.#shared, ...turns.map(({ buffer }) => buffer)].filter(({ used }) => used > 0);
    for (const { used } of buffers) this.queuedBytes -= used;
    this.#shared = new SendBuffer();
    this.#backlogs.clear();
    return buffers;
  }

  #mayWrite({ hasFlowControl }: { readonly hasFlowControl: boolean }): boolean {
    return hasFlowControl || !this.isPaused;
  }

  #lastTurn({ queueName, hasFlowControl }: OutboundChannel): Turn {
    const turns = this.#backlogs.getOrInsertComputed(queueName, () => []);
    if (turns.length === 0 || turns.at(-1)!.buffer.used >= TURN_BYTES)
      turns.push({ buffer: new SendBuffer(), announced: [], hasFlowControl });
    return turns.at(-1)!;
  }
}

/** The body of the control frame that gives a channel number its name, which is ASCII. */
export function encodeChannelName(number: number, name: string): Uint8Array {
  const body = new Uint8Array(1 + name.length);
  body[0] = number;
  for (let i = 0; i < name.length; i++) body[i + 1] = name.charCodeAt(i);
  return body;
}
