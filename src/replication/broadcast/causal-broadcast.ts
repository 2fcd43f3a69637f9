import { tell } from '../../base/core/call-listener.js';
import type { Clock } from '../../base/core/clock.js';
import { InvalidOptionError, QuorateError } from '../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../base/core/node-id.js';
import { checkList, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { reporter, type Report, type ReportOptions } from '../../base/core/report.js';
import { checkClock, systemClock } from '../../base/core/system.js';
import type { Transport } from '../../base/core/transport.js';
import { ChannelDriver } from '../../io/driver/channel-driver.js';
import { Emitter, type NodeEmitter } from '../../io/driver/emitter.js';
import { tellFailure } from '../../io/driver/node-events.js';
import { CausalBroadcastMachine, type BroadcastOptions } from './machine.js';
import { parseMessage, type BroadcastMessage } from './messages.js';
import { initialState, type BroadcastCommand, type BroadcastOutput, type BroadcastState } from './state.js';

/** Options of a {@link CausalBroadcast}. */
export interface CausalBroadcastOptions extends BroadcastOptions, ReportOptions {
  /** Carries the messages. Stays open when the broadcast is closed. */
  readonly transport: Pick<Transport, 'channel' | 'id'>;
  /** The ids of all members. This one may be among them. See {@link CausalBroadcast.setMembers}. */
  readonly members: Iterable<NodeId>;
  /** The channel of the transport, the same on all members. @defaultValue `'causal-broadcast'` */
  readonly channelName?: string;
  /** @defaultValue `systemClock`: the clock of the platform */
  readonly clock?: Clock;
}

const KEYS = 'transport members channelName clock exchangeEveryMs giveUpAfterMs maxKept onError log';

/** What a {@link CausalBroadcast} tells, with the arguments of its listeners. */
export interface CausalBroadcastEvents {
  /** A value of another member, after everything that its sender had got before it sent it. */
  value: [value: unknown, sender: NodeId];
  /**
   * So many values of a member will not come: all members that had them are gone, or this one was cut off for too long.
   * Without a listener, `onError` gets the code `values-lost`.
   */
  lost: [sender: NodeId, count: number];
  /** A member was restarted. Values that it sent before, and that had not arrived, do not come. */
  resumed: [sender: NodeId];
  /** The broadcast has stopped for good. Without a listener or `onError`, the error is uncaught. */
  error: [error: QuorateError];
}

/**
 * Sends values to all members of a group, so that all get an answer after what it answers. Runs a {@link CausalBroadcastMachine} on a transport.
 *
 * Values that were sent at the same time may come in another order at each member: replicate a log with `quorate/raft` where all need the same
 * one. For groups of some dozen members: each value goes to each of them directly, with a number for each. Nothing is stored.
 */
export class CausalBroadcast extends Emitter<CausalBroadcastEvents> {
  readonly #driver: ChannelDriver<BroadcastMessage, BroadcastCommand, BroadcastOutput, never, BroadcastState>;
  readonly #report: Report;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `channel-in-use` when the channel has a listener already
   */
  constructor(options: CausalBroadcastOptions) {
    super();
    const allowed = 'an object with transport and members';
    const { transport, members, channelName = 'causal-broadcast', clock } = checkOptions('options', options, allowed);
    this.#report = reporter(checkOptionKeys('CausalBroadcast', options, KEYS), 'causal broadcast failed');
    if (typeof (transport as Partial<typeof transport> | undefined)?.channel !== 'function')
      throw new InvalidOptionError('transport', transport, 'a transport');
    const time = checkClock(clock ?? systemClock);
    const ids = checkMembers(members);
    // In microseconds, so that an earlier run has used lower numbers unless it sent a million values a second.
    const state = initialState(transport.id, Math.max(0, Math.floor(time.wall() * 1000)));
    this.#driver = new ChannelDriver({
      machine: new CausalBroadcastMachine(options, state),
      clock: time,
      channel: transport.channel(channelName),
      parse: parseMessage,
      store: async () => {}, // it writes nothing
      deliver: (output) => this.#deliver(output),
      ended: () => {},
      failed: () => this.#fail(options.onError),
    });
    this.#driver.command({ type: 'members', members: ids });
  }

  /**
   * Sends a value to all other members. It must be one that the transport's codec encodes, and must not change afterwards. Returns at once.
   *
   * @throws ClosedError once closed
   */
  send(value: unknown): void {
    this.#driver.requireOpen();
    this.#driver.command({ type: 'send', value });
  }

  /**
   * The members from now on: new ones get what is sent after this call. Tell all members of each change. One that is removed only here still
   * waits for what this one sends.
   *
   * @throws InvalidOptionError, ClosedError once closed
   */
  setMembers(members: Iterable<NodeId>): void {
    this.#driver.requireOpen();
    this.#driver.command({ type: 'members', members: checkMembers(members) });
  }

  /** Ends it when all values have left. What gets lost on the way comes from the other members, if one has it. Closing twice is harmless. */
  async close(): Promise<void> {
    await this.#driver.taken();
    this.#driver.close();
  }

  /** Closes it: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #deliver(output: BroadcastOutput): void {
    const { sender } = output;
    tell(() => {
      if (output.type === 'delivered') this.emit('value', output.value, sender);
      else if (output.type === 'resumed') this.emit('resumed', sender);
      else if (!this.emit('lost', sender, output.count)) this.#report(lostError(sender, output.count));
    });
  }

  #fail(onError: ReportOptions['onError']): void {
    const { failed } = this.#driver;
    tellFailure(failed, () => this.emit('error', failed as QuorateError), onError);
  }
}

function lostError(sender: NodeId, count: number): QuorateError {
  const remedy = 'listen to the event lost to fetch them elsewhere, or raise giveUpAfterMs and maxKept';
  return new QuorateError('values-lost', `${count} values of ${sender} will not arrive; ${remedy}`);
}

function checkMembers(members: Iterable<NodeId>): readonly NodeId[] {
  const ids = checkList('members', members, 'ids of nodes');
  return ids.map((id) => checkNodeId('members', id));
}

/** What `Emitter` has besides. */
export interface CausalBroadcast extends NodeEmitter {}
