import { shared } from './copies.ts';
import type { NodeId } from './node-id.ts';

/**
 * A protocol as a deterministic state machine, with no clock, randomness or I/O. A host passes inputs to `step`, gets
 * effects from `take`, performs them, and passes the results back as inputs. The same machine runs in production, in a
 * seeded simulation and under an exhaustive checker.
 *
 * `step` depends only on the state, the input, `now` and the random generator in the state. `take` builds the effects
 * once for all inputs since the previous `take`, which batches them.
 *
 * @typeParam Message - what nodes send each other; immutable once sent; null, booleans, finite numbers, strings, bytes,
 * arrays and plain objects only
 * @typeParam Command - what the local host asks for, and the host's answers to outputs that asked it to do something
 * @typeParam Output - decisions for the host, and requests that the host do something
 * @typeParam Write - records to make durable, in order
 * @typeParam State - plain data
 */
export interface Machine<Message, Command, Output, Write, State> {
  /** Handles one input. `now` is the host's monotonic time in milliseconds, and never goes backwards. */
  step(input: Input<Message, Command>, now: number): void;
  /**
   * Returns the effects since the last call. If there are none, it must return the object {@link NOTHING} itself. The
   * host calls `take` until it gets that object.
   */
  take(): Effects<Message, Output, Write>;
  /**
   * When the machine next needs a `wake` input; `Infinity` for never. A new machine has `-Infinity`, and sets its
   * timers on the first wake. The value may move earlier or later at any time.
   */
  readonly wakeAt: number;
  /**
   * Returns the whole state as plain data. Call it only after `take()` returned {@link NOTHING}. The result is the live
   * object: do not change it, and copy it before the next step.
   */
  state(): State;
}

/** An input to a {@link Machine}. */
export type Input<Message, Command> =
  /** A message arrived. It has passed the protocol's `parseMessage`. */
  | { readonly type: 'message'; readonly from: NodeId; readonly message: Message }
  /** The local host asks for something, or answers an output. */
  | { readonly type: 'command'; readonly command: Command }
  /**
   * All writes with numbers up to `upTo` are durable. Writes have their own numbering, which is unrelated to log
   * indexes.
   */
  | { readonly type: 'stored'; readonly upTo: number }
  /** The transport noticed that a peer connected or disconnected. This is only a hint. */
  | { readonly type: 'peer'; readonly id: NodeId; readonly up: boolean }
  /** `wakeAt` is reached. */
  | { readonly type: 'wake' };

/**
 * The actions that a {@link Machine} asks its host to perform. Writes are numbered in the order in which `take`
 * returned them, starting at 1 after each restart. A message or output waits until the write with the number `after` is
 * durable; 0 means that it does not wait. The arrays belong to the host, and the machine does not touch them again.
 */
export interface Effects<Message, Output, Write> {
  /** Records to make durable, in this order. */
  readonly writes: readonly Write[];
  /** Messages to send. */
  readonly messages: readonly Outgoing<Message>[];
  /** Outputs for the host to act on. */
  readonly outputs: readonly Decision<Output>[];
}

/** A message with its destination, and the number of the write that must be durable before the message is sent. */
export interface Outgoing<Message> {
  readonly to: NodeId;
  readonly message: Message;
  /** The number of the write that must be durable first; 0: none. */
  readonly after: number;
}

/** An output of a machine, with the number of the write that must be durable before the host acts on the output. */
export interface Decision<Output> {
  readonly output: Output;
  /** The number of the write that must be durable first; 0: none. */
  readonly after: number;
}

/** The one value that `take()` returns when there is nothing to do. Compare by identity. */
export const NOTHING: Effects<never, never, never> = /* @__PURE__ */ shared(
  'NOTHING',
  /* @__PURE__ */ Object.freeze({
    writes: /* @__PURE__ */ Object.freeze([]),
    messages: /* @__PURE__ */ Object.freeze([]),
    outputs: /* @__PURE__ */ Object.freeze([]),
  }),
);

/**
 * Appends an item to a list of effects, and returns the list to use from now on. Start with an empty list of
 * {@link NOTHING}. Lists of one or two items are array literals, which take a fifth of the memory of an array that
 * grows.
 */
export function addEffect<Effect>(list: readonly Effect[], item: Effect): readonly Effect[] {
  if (list.length === 0) return [item]; // the empty list is a shared constant, and must not be changed
  if (list.length === 1) return [list[0]!, item];
  (list as Effect[]).push(item);
  return list;
}

/**
 * The number from which a new host counts a machine's writes. It is above 0 if one of this library's machines continues
 * the state of another machine.
 */
export function writesTakenFrom(machine: object): number {
  return (machine as { readonly writesTaken?: number }).writesTaken ?? 0;
}
