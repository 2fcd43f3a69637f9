import { callListeners } from '../../core/call-listener.ts';
import type { Clock } from '../../core/clock.ts';
import type { Codec } from '../../core/codec.ts';
import { sizeOf } from '../../core/codec/plain-size.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { copyData } from '../../core/copy-data.ts';
import { QuorateError } from '../../core/errors.ts';
import type { FixedMembers, ListedMember } from '../../core/members.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import type { Channel, Transport } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { ChannelDriver, type NodeStatus } from '../../host/driver/channel-driver.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { emitFailure } from '../../host/driver/node-events.ts';
import { checkFixedMembers, MemberList } from '../../host/members/member-list.ts';
import { isMemberSource, type Members } from '../../host/members/member-source.ts';
import { PeerWaits } from '../../host/members/peer-waits.ts';
import { ChangingGroupMachine, type GroupCommand } from './changing-group.ts';
import { DEFAULT_MAX_BUFFERED, type BroadcastOptions } from './machine.ts';
import { parseMessage, type BroadcastMessage } from './messages.ts';
import { initialState, type BroadcastOutput, type BroadcastState } from './state.ts';

/** Options of a {@link CausalBroadcast}. */
export interface CausalBroadcastOptions extends BroadcastOptions, ReportOptions {
  /** Carries the messages. Stays open when the broadcast is closed. */
  readonly transport: Pick<Transport, 'channel' | 'id'>;
  /**
   * All members, with or without this member: a list, a record of addresses, or a source such as a registry. See also
   * {@link CausalBroadcast.setMembers}.
   */
  readonly members: Members;
  /** The channel of the transport, the same on all members. @defaultValue `'causal-broadcast'` */
  readonly channelName?: string;
  /** @defaultValue `systemClock`: the clock of the platform */
  readonly clock?: Clock;
}

/**
 * How long `close` waits for every peer to acknowledge the values sent here. After this time, one acknowledgement is
 * enough, because peers relay values to each other.
 */
const CONFIRM_ALL_MS = 500;

/** The limits of the values that wait for a slow member: a multiple of `maxKept`, and their size. */
const MAX_UNSENT_WINDOWS = 100;
const MAX_UNSENT_BYTES = 64 * 1024 * 1024;

const OPTION_KEYS = 'transport members channelName clock exchangeEveryMs giveUpAfterMs maxKept onError log';

/** The events of a {@link CausalBroadcast}, with the arguments of their listeners. */
export interface CausalBroadcastEvents {
  /** A value from another member. It is delivered after all values that its sender had received before sending it. */
  value: [value: unknown, sender: NodeId];
  /**
   * `count` values from a member will never arrive: all members that had them are gone, or this member was disconnected
   * for too long. Without a listener, `onError` gets the code `values-lost`.
   */
  lost: [sender: NodeId, count: number];
  /**
   * A sender's earlier values that have not arrived will not be delivered. If the sender restarted, or had removed the
   * local member for a while, these are the values that it sent until then. If the sender has not answered for
   * `giveUpAfterMs` since the local member started, they are the values from before the local member's start.
   */
  resumed: [sender: NodeId];
  /** The broadcast has stopped permanently. Without a listener, the error is uncaught. */
  error: [error: QuorateError];
}

/** The status of a {@link CausalBroadcast}. */
export interface CausalBroadcastStatus extends Omit<NodeStatus, 'admitted'> {
  /** The other members. */
  readonly peers: readonly NodeId[];
  /** Whether the broadcast has a list of members. Until then, an empty `peers` does not mean that it is alone. */
  readonly isKnown: boolean;
  /** How many values wait for that list, or for a slow member. */
  readonly unsent: number;
}

/**
 * Sends values to all members of a group in causal order: no member gets a reply before the value that it replies to.
 * Runs a `CausalBroadcastMachine` on a transport.
 *
 * Concurrent values may arrive in a different order at each member; for one total order, use `quorate/raft`. Suits
 * groups of a few dozen members: each value goes directly to every member, and carries one number per member. Nothing
 * is stored.
 *
 * When a member restarts, the other members get the `resumed` event. If a listed member is down, the restarted member's
 * delivery begins after `giveUpAfterMs`, with `resumed` for that member.
 */
export class CausalBroadcast extends Emitter<CausalBroadcastEvents> {
  readonly #driver: ChannelDriver<BroadcastMessage, GroupCommand, BroadcastOutput, never, BroadcastState>;
  readonly #report: Report;
  readonly #machine: ChangingGroupMachine;
  readonly #members: MemberList;
  readonly #waits: PeerWaits;
  readonly #clock: Clock;
  readonly #id: NodeId;
  /** The channels of this library have a codec, unless they pass objects. */
  readonly #channel: Channel & { readonly codec?: Codec | null };
  /** The values that wait for the member list or for room in the send window, by their position among all values. */
  readonly #unsent = new LinkedMap<number, { readonly value: unknown; readonly bytes: number }>();
  #unsentBytes = 0;
  readonly #maxKept: number;
  /** How many values `send` has accepted. */
  #sentCount = 0;
  readonly #lifetime = new Lifetime('the broadcast');
  /** The sequence numbers of the last consecutive local values that were reported as too large. */
  #tooLarge = { first: 0, last: 0 };

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `channel-in-use` when the channel has a listener already
   */
  constructor(options: CausalBroadcastOptions) {
    super();
    const { transport, members, channelName = 'causal-broadcast', clock = systemClock } = options;
    checkOptionKeys('CausalBroadcast', options, OPTION_KEYS);
    this.#report = new Reporter(options).failures('causal broadcast failed');
    const memberIds = isMemberSource(members) ? [] : readMembers(members);
    // Sequence numbers start at the current time in microseconds, which also serves as the incarnation number. So a
    // restarted process never reuses a sequence number, unless it sent a million values a second.
    const state = initialState(transport.id, Math.max(0, Math.floor(clock.wall() * 1000)));
    this.#clock = clock;
    this.#id = transport.id;
    this.#waits = new PeerWaits(clock);
    this.#machine = new ChangingGroupMachine(options, state, () => {
      this.#sendWaiting();
      this.#waits.wake();
    });
    this.#maxKept = options.maxKept ?? DEFAULT_MAX_BUFFERED;
    this.#channel = transport.channel(channelName);
    this.#driver = new ChannelDriver({
      machine: this.#machine,
      clock,
      channel: this.#channel,
      parse: parseMessage,
      store: async () => {}, // the machine persists nothing
      deliver: (output) => this.#deliver(output),
      dropped: (to, message, reason) => {
        if (reason === 'too-large' && message.type === 'value' && message.sender === transport.id)
          this.#reportTooLarge(to, message.number);
      },
      ended: () => {
        this.#waits.end();
        this.#members.close();
      },
      failed: () => this.#fail(options.onError),
    });
    this.#members = new MemberList({
      name: 'the broadcast',
      clock,
      transport,
      reporting: options,
      onChange: (peers) => this.#driver.command({ type: 'members', members: peers }),
    });
    if (isMemberSource(members)) this.#members.follow(members, { keepsSuspected: true });
    else this.#members.set(memberIds);
  }

  /**
   * Sends a value to all other members. The transport's codec must be able to encode the value. Do not change the value
   * afterwards. Returns at once. A value that does not fit into a message is lost, and reported as `too-large`.
   *
   * @throws ClosedError once closed
   * @throws NotEncodableError if the transport's codec refuses the value
   * @throws QuorateError with code `overloaded` if too many values wait: `maxKept` for the list of members to be known,
   * or 100 times as many, or 64 MiB, for a slow member
   */
  send(value: unknown): void {
    this.#driver.requireOpen();
    const { size } = this.#unsent;
    if (size >= this.#maxKept && !this.#members.isKnown) throw noListError();
    if (size >= MAX_UNSENT_WINDOWS * this.#maxKept || this.#unsentBytes >= MAX_UNSENT_BYTES)
      throw slowMemberError(size);
    let bytes = sizeOf(value);
    // A value that fails to encode after it has its number would end the broadcast. Plain data needs no trial.
    if (bytes === Infinity)
      bytes = this.#channel.codec?.encode({ type: 'value', sender: this.#id, number: 1, after: {}, value }).length ?? 0;
    if (size === 0 && this.#hasRoom) this.#driver.command({ type: 'send', value });
    else {
      this.#unsent.set(this.#sentCount, { value, bytes });
      this.#unsentBytes += bytes;
    }
    this.#sentCount++;
  }

  get #hasRoom(): boolean {
    const { sentCount, window } = this.#machine;
    return this.#sentCount - this.#unsent.size - sentCount < window.room && this.#members.isKnown;
  }

  #sendWaiting(): void {
    while (this.#unsent.size > 0 && this.#hasRoom) {
      const { value, bytes } = this.#unsent.first!;
      this.#unsent.delete(this.#sentCount - this.#unsent.size);
      this.#unsentBytes -= bytes;
      this.#driver.command({ type: 'send', value });
    }
  }

  /**
   * Replaces the list of members. New members get the values sent after this call. Make the same change on all members.
   * A removed member still takes part while it sends values, so that it can drain.
   *
   * @throws InvalidOptionError for an invalid member id; ClosedError once the broadcast is closed
   */
  setMembers(members: FixedMembers): void {
    this.#driver.requireOpen();
    this.#members.set(readMembers(members));
  }

  /** Returns the current status of the broadcast. */
  status(): CausalBroadcastStatus {
    const { peers, isKnown } = this.#members;
    return { id: this.#id, peers: [...peers], isKnown, unsent: this.#unsent.size, ...this.#driver.status };
  }

  /**
   * Closes the broadcast once another member has confirmed all values sent here. After three seconds without
   * progress, it reports `unreachable`. Closing twice is harmless.
   */
  async close(): Promise<void> {
    await this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    const isSent = (): boolean => this.#unsent.size === 0 || !this.#members.isKnown;
    this.#machine.window.isClosing = true;
    for (let left = Infinity; !isSent() && this.#unsent.size < left;) {
      left = this.#unsent.size;
      await this.#waits.untilOrTimeout(isSent, () => {});
    }
    const startedAt = this.#clock.now();
    const exchange = (): void => this.#driver.command({ type: 'exchange' });
    const isConfirmed = (): boolean => {
      if (this.#machine.sentCount < this.#sentCount) return false;
      const { id, seen } = this.#machine.state();
      // If the last value was too large to send, no peer can acknowledge it, and its loss has already been reported.
      const { first, last } = this.#tooLarge;
      const confirmations = this.#machine.confirmationsOf(seen[id] === last ? first - 1 : seen[id]!);
      if (!confirmations.includes(false)) return true;
      return confirmations.includes(true) && this.#clock.now() - startedAt >= CONFIRM_ALL_MS;
    };
    exchange(); // This also acknowledges the peers' values, in case those peers are closing too.
    await this.#driver.taken();
    if (!isConfirmed()) {
      const hasWaited = await this.#waits.untilOrTimeout(isConfirmed, exchange);
      if (hasWaited && !isConfirmed() && this.#driver.over === null) this.#report(unconfirmedError());
      exchange();
      await this.#driver.taken();
    }
    this.#driver.close();
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #deliver(output: BroadcastOutput): void {
    const { sender } = output;
    callListeners(() => {
      if (output.type === 'delivered') this.emit('value', copyData(output.value), sender); // it may be relayed later
      else if (output.type === 'resumed') this.emit('resumed', sender);
      else if (!this.emit('lost', sender, output.count)) this.#report(lostError(sender, output.count));
    });
  }

  #reportTooLarge(to: NodeId, sequence: number): void {
    const { first, last } = this.#tooLarge;
    if (sequence <= last) return;
    this.#tooLarge = { first: sequence === last + 1 && last > 0 ? first : sequence, last: sequence };
    const remedy = 'send smaller values, or raise maxFrameBytes or maxMessageBytes of the transport';
    this.#report(new QuorateError('too-large', `a value does not fit into a message to ${to}; ${remedy}`));
  }

  #fail(onError: ReportOptions['onError']): void {
    const { failed } = this.#driver;
    emitFailure(failed, () => this.emit('error', failed as QuorateError), onError);
  }
}

/** The names in a list are not dialed, since they may only look like addresses, as `worker:1` does. */
function readMembers(members: FixedMembers): ListedMember[] {
  return checkFixedMembers(members).map(({ id, address = null }) => ({ id, address }));
}

function noListError(): QuorateError {
  return new QuorateError('overloaded', 'members has yielded no list yet; check service discovery, or raise maxKept');
}

function slowMemberError(count: number): QuorateError {
  const remedy = 'send more slowly, or pause while status().unsent is high';
  return new QuorateError('overloaded', `${count} values wait for a slow member; ${remedy}`);
}

function lostError(sender: NodeId, count: number): QuorateError {
  const remedy = 'listen to the event lost to fetch them elsewhere, or raise giveUpAfterMs and maxKept';
  return new QuorateError('values-lost', `${count} values of ${sender} will not arrive; ${remedy}`);
}

function unconfirmedError(): QuorateError {
  const problem = 'the broadcast closed with values that no other member has confirmed, so they may be lost';
  return new QuorateError(
    'unreachable',
    `${problem}; check that the others list this member, and close its transport last`,
  );
}

/** Further methods inherited from `Emitter`. */
export interface CausalBroadcast extends NodeEmitter {}
