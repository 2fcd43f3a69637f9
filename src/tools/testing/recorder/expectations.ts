/**
 * Compares the messages that a node sends during a replay with those in its recording. The replay rules may split a
 * channel into "streams"; order is then checked only within each stream.
 */
import type { NodeId } from '../../../core/node-id.ts';
import type { Stamped } from '../../../host/log/cluster-gate.ts';
import { findDifference, show } from '../compare.ts';
import type { RecordedEvent } from './recording.ts';
import type { ReplayRules } from './rules.ts';

type SendEvent = RecordedEvent & { readonly type: 'send' };

interface ExpectedMessage {
  readonly at: number;
  readonly value: unknown;
  /** The message's index in the recorded events. */
  readonly index: number;
}

/** A sequence of messages that must arrive in order. */
interface ExpectedSequence {
  /** A readable description of the peer, channel and stream. */
  readonly name: string;
  readonly messages: ExpectedMessage[];
  next: number;
}

/** Removes the cluster id from a message. The id is random, so it differs between a recording and its replay. */
export function withoutClusterId(message: unknown): unknown {
  if (!Object.hasOwn(Object(message) as object, '$clusterId')) return message;
  // Stored format: recordings up to version 1.1.0 also have `$compact`.
  const { $clusterId: _id, $compact: _compact, ...rest } = message as Stamped & { readonly $compact?: boolean };
  return rest;
}

/**
 * Tracks the messages that the node must send, in order per peer, channel and stream, and compares them with the actual
 * messages.
 */
export class Expectations {
  readonly #rules: ReplayRules;
  readonly #expected = new Map<string, ExpectedSequence>();
  /** The position of each recorded message within its stream, from 1. */
  readonly #ordinals = new Map<RecordedEvent, number>();
  #horizon = Infinity;
  #ended = false;
  #comparedCount = 0;
  #mismatch: string | null = null;

  /** @param events - the recorded events. Messages that the transport dropped (`taken` is false) are not expected */
  constructor(events: readonly RecordedEvent[], rules: ReplayRules) {
    this.#rules = rules;
    for (const [index, event] of events.entries()) if (event.type === 'send' && event.taken) this.#expect(event, index);
  }

  /** How many messages were as expected. */
  get compared(): number {
    return this.#comparedCount;
  }

  /** A description of the first mismatch; `null` if there is none. */
  get mismatch(): string | null {
    return this.#mismatch;
  }

  /** Whether a recorded message has arrived, or is not required. */
  has(event: SendEvent): boolean {
    return (this.#expected.get(this.#key(event))?.next ?? 0) >= (this.#ordinals.get(event) ?? 0);
  }

  /**
   * Sets the horizon: the index of the first recorded event that has not been replayed yet. Matching never skips ahead
   * to a response beyond it, so a node that acknowledges a message that it has not received causes a mismatch.
   */
  setHorizon(index: number): void {
    this.#horizon = index;
  }

  /** Marks the end of the recording. Extra messages from the node are ignored from now on. */
  end(): void {
    this.#ended = true;
  }

  /** Whether all expected messages have arrived. */
  get complete(): boolean {
    return [...this.#expected.values()].every(({ messages, next }) => next >= messages.length);
  }

  /** Compares a received message with the next expected message. */
  receive(channel: string, peer: NodeId, message: unknown): void {
    if (this.#mismatch !== null) return;
    const actual = this.#normalise(channel, peer, message);
    if (actual === undefined) return;
    const expected = this.#expected.get(this.#key({ channel, peer, message }));
    if (expected !== undefined) this.#skipCovered(expected, actual);
    const nextMessage = expected?.messages[expected.next];
    if (expected === undefined || nextMessage === undefined) {
      if (this.#ended) return;
      this.#mismatch = `expected no more messages to ${peer} on channel ${channel}, got ${show(actual)}`;
      return;
    }
    const difference = findDifference(nextMessage.value, actual);
    if (difference === null) {
      expected.next++;
      this.#comparedCount++;
    } else if (!this.#covers(nextMessage.value, actual)) {
      const where = `message ${expected.next + 1} ${expected.name} (at ${nextMessage.at} ms)`;
      this.#mismatch = `${where}: expected ${show(nextMessage.value)}, got ${show(actual)}; ${difference}`;
    }
  }

  /** Records a mismatch because an expected message did not arrive in time. */
  recordTimeout(waitedMs: number): void {
    for (const { name, messages, next } of this.#expected.values()) {
      const nextMessage = messages[next];
      if (nextMessage === undefined || this.#mismatch !== null) continue;
      const where = `message ${next + 1} ${name} (at ${nextMessage.at} ms)`;
      this.#mismatch = `${where}: expected ${show(nextMessage.value)}, got nothing within ${waitedMs} ms`;
    }
  }

  /**
   * Skips the expected messages that `actual` makes redundant, as a cumulative acknowledgement does. Skips nothing if
   * that would reach a part of the recording that has not been replayed yet.
   */
  #skipCovered(expected: ExpectedSequence, actual: unknown): void {
    let next = expected.next;
    while (next < expected.messages.length && this.#covers(actual, expected.messages[next]!.value)) next++;
    const reached = expected.messages[next];
    if (reached !== undefined && reached.index < this.#horizon) expected.next = next;
  }

  #expect(event: SendEvent, index: number): void {
    const { channel, peer, message, at } = event;
    const value = this.#normalise(channel, peer, message);
    if (value === undefined) return;
    const stream = this.#stream(event);
    const name = `to ${peer} on channel ${channel}${stream === '' ? '' : `, stream ${stream}`}`;
    const sequence = this.#expected.get(this.#key(event)) ?? { name, messages: [], next: 0 };
    sequence.messages.push({ at, value, index });
    this.#ordinals.set(event, sequence.messages.length);
    this.#expected.set(this.#key(event), sequence);
  }

  #normalise(channel: string, peer: NodeId, sent: unknown): unknown {
    const message = withoutClusterId(sent);
    return this.#rules.normalise === undefined ? message : this.#rules.normalise(message, channel, peer);
  }

  #covers(later: unknown, earlier: unknown): boolean {
    return this.#rules.covers?.(later, earlier) ?? false;
  }

  #stream({ channel, peer, message }: Pick<SendEvent, 'channel' | 'peer' | 'message'>): string {
    return this.#rules.stream?.(message, channel, peer) ?? '';
  }

  /**
   * The map key of a message's sequence. A space is a safe separator, because neither channel names nor ids contain
   * spaces.
   */
  #key(sent: Pick<SendEvent, 'channel' | 'peer' | 'message'>): string {
    return `${sent.channel} ${sent.peer} ${this.#stream(sent)}`;
  }
}
