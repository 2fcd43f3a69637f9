import { callListeners } from '../../core/call-listener.ts';
import type { Clock } from '../../core/clock.ts';
import { copyData } from '../../core/copy-data.ts';
import { ClosedError, OverloadedError, QuorateError } from '../../core/errors.ts';
import { listMembers, type FixedMembers } from '../../core/members.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { reasonOf } from '../../core/reason.ts';
import { Reporter } from '../../core/report.ts';
import type { Report, ReportOptions } from '../../core/report.ts';
import { systemSeed, systemClock } from '../../core/system.ts';
import type { Channel, Transport } from '../../core/transport.ts';
import { checkSignal, soon, waitAtMost, holdProcessUntil, Lifetime, PendingCalls } from '../../core/waiting/index.ts';
import { Driver } from '../../host/driver/driver.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { dialRecord, MemberAddresses } from '../../host/driver/member-addresses.ts';
import type { WithGpidOrText } from '../../id/gpid.ts';
import { Broadcasts, type Broadcast, type QueryHandler, type QueryOptions, type QueryResult } from './broadcasts.ts';
import type { MembershipCommand, MembershipOutput, PingAnswered } from './commands.ts';
import { JOIN_TIMEOUT_MS, nameTakenError, noSeedError, notJoinedError } from './join-errors.ts';
import { JoinProgress, waitWhileOpen } from './join-progress.ts';
import { MembershipMachine } from './machine.ts';
import type { Member, MemberMetadata } from './member.ts';
import { packMessage, parseMessage, type GroupEvent, type MembershipMessage } from './messages.ts';
import { PROTOCOL_KEYS, resolveOptions, type MembershipProtocolOptions } from './options.ts';
import { addressOf } from './own-address.ts';
import { OwnMetadata } from './own-metadata.ts';
import { sendAt } from './send-at.ts';
import { initialState, type MembershipCounters, type MembershipState } from './state.ts';

/** Options of {@link Membership}. */
export interface MembershipOptions extends MembershipProtocolOptions, ReportOptions {
  /** Carries the messages; its id is the name of this member. Stays open when the membership is closed. */
  readonly transport: Transport;
  /**
   * The address at which other members reach this one; `null` if they must not connect to it.
   *
   * @defaultValue the address where the transport listens; if that is a wildcard address, the IP address of `gpid`
   */
  readonly address?: string | null;
  /** The channel of the transport, the same at all members. @defaultValue `'membership'` */
  readonly channelName?: string;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The seed of the random number generator. @defaultValue a random seed */
  readonly seed?: number;
}

/** The keys of {@link MembershipOptions}, without `transport` and `gpid`. */
export const MEMBERSHIP_KEYS = `${PROTOCOL_KEYS} address channelName clock seed onError log` as const;

/** Options of {@link Membership.join}. */
export interface JoinOptions {
  /** A signal that cancels the wait. */
  readonly signal?: AbortSignal;
  /**
   * How long to wait for the first answer, in milliseconds.
   * @defaultValue 10000: long enough for seeds that start together with this member
   */
  readonly timeoutMs?: number;
}

/** The events of a {@link Membership}, with the arguments of their listeners. */
export interface MembershipEvents {
  /** A member is new, or back after it had left. */
  joined: [member: Member];
  /** A member does not answer. Unless it answers soon, it is declared failed. */
  suspected: [member: Member];
  /** A member that was suspected or had failed is alive again. If it is a new process, `restarted` comes first. */
  recovered: [member: Member];
  /** A member was declared failed: it stopped answering without leaving. */
  failed: [member: Member];
  /** A member announced that it is leaving. */
  left: [member: Member];
  /** A member restarted: a new process replaced the old one, whose in-memory state is gone. */
  restarted: [member: Member];
  /** A member has another address or other metadata. */
  updated: [member: Member];
  /** This member announced a change: new metadata, that it is leaving, or that it is back. */
  announced: [member: Member];
  /** A member sent a broadcast. This member also receives its own broadcasts. */
  broadcast: [broadcast: Broadcast];
  /** A member answered a ping from this member. How often this event fires does not depend on the size of the group. */
  answered: [answer: PingAnswered];
  /**
   * Another live process that started later has this member's name, and the group sees that process instead. Stop or
   * rename one of the two. This member returns automatically when the other is gone. Without a listener, `onError` gets
   * the code `same-id`.
   */
  conflict: [member: Member];
  /**
   * With code `overloaded`: the group exceeds `maxMembers`, and some members are ignored. With code `query-failed`: a
   * query handler threw, or a broadcast cannot be read. Without a listener, these go to `onError`.
   *
   * With code `membership-failed`: this member has stopped permanently. Without a listener, that error is
   * uncaught.
   */
  error: [error: QuorateError];
}

/** The status and counters of a {@link Membership}. */
export interface MembershipStatus extends MembershipCounters {
  /** This member's own record. */
  readonly self: Member;
  /** The unexpected error that stopped this member; `null` if there is none. */
  readonly failed: QuorateError | null;
  /** How many received messages were malformed. */
  readonly malformed: number;
  /**
   * How slow this member appears to be; 0 when healthy. Its probe interval is multiplied by this number plus 1.
   */
  readonly slowness: number;
  /** How many updates wait to be gossiped. */
  readonly queuedNews: number;
  /** How many messages this member's transport dropped. */
  readonly dropped: number;
}

/**
 * Tracks the members of a group of up to thousands of processes, without a central server: which joined, left or
 * stopped answering. Each member talks to only a few others, so its traffic hardly grows with the group.
 *
 * Others notice a crash after some seconds, and now and then suspect a live member. Do not use it to decide which
 * process may write: use a lock or a log for that.
 *
 * After a name conflict, the older process's `ready()` and `join()` reject with `same-id`, or with `no-seed` if the
 * transport has no datagrams.
 */
export class Membership extends Emitter<MembershipEvents> {
  /** @internal */
  readonly joinProgress: JoinProgress = new JoinProgress();
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #channel: Channel;
  readonly #addresses: MemberAddresses;
  readonly #machine: MembershipMachine;
  readonly #driver: Driver<MembershipMessage, MembershipCommand, MembershipOutput, never, MembershipState>;
  readonly #broadcasts: Broadcasts;
  readonly #stopListening: () => void;
  /** Members whose address change has not been passed to the transport yet. */
  #pendingAddresses: Member[] = [];
  readonly #joins = new PendingCalls();
  #leaving: PromiseWithResolvers<void> | null = null;
  readonly #report: Report;
  /** The metadata keys that registrations of a `MemberRegistry` have reserved. @internal */
  readonly serviceKeys = new Set<string>();
  /** @internal */
  protected readonly reporter: Reporter;
  readonly #hasOnError: boolean;
  /** The process that held this member's name in the last conflict. */
  #nameHolder: Member | null = null;
  #metadata: OwnMetadata;
  #malformedCount = 0;
  #droppedCount = 0;
  readonly #lifetime = new Lifetime('this Membership');
  #hasLeft = false;
  #failure: QuorateError | null = null;

  /**
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws QuorateError with code `channel-in-use` when the channel has a listener already
   */
  constructor(options: WithGpidOrText<MembershipOptions>) {
    super();
    const { transport, channelName = 'membership', seed = systemSeed() } = options;
    checkOptionKeys('Membership', options, `transport gpid ${MEMBERSHIP_KEYS}`);
    this.reporter = new Reporter(options);
    this.#report = this.reporter.failures('membership has a problem');
    this.#hasOnError = options.onError !== undefined;
    this.#clock = options.clock ?? systemClock;
    this.#transport = transport;
    this.#channel = transport.channel(channelName);
    const { maxBytes, maxDatagramBytes } = this.#channel.supports;
    const address = options.address === undefined ? addressOf(transport, options.gpid) : options.address;
    const limits = {
      ...(maxBytes === Infinity ? {} : { maxMessageBytes: maxBytes }),
      ...(maxDatagramBytes === undefined ? {} : { maxPacketBytes: maxDatagramBytes }),
    };
    const machineOptions = { ...options, ...limits, name: transport.id, address, seed };
    this.#machine = new MembershipMachine(machineOptions, initialState(machineOptions));
    this.#metadata = new OwnMetadata(this.#machine.self.metadata);
    this.#addresses = new MemberAddresses(transport);
    this.#driver = new Driver({
      machine: this.#machine,
      clock: this.#clock,
      send: (to, message) => this.#send(to, message),
      store: async () => {}, // the machine persists nothing
      deliver: (output) => this.#deliver(output),
      failed: (error) => this.#fail(error),
    });
    const command = (input: MembershipCommand): void => this.#command(input);
    const { gossipIntervalMs } = resolveOptions(machineOptions);
    this.#broadcasts = new Broadcasts(this.#machine, command, this.#clock, gossipIntervalMs);
    this.#stopListening = this.#channel.listen({ message: (from, message) => this.#receive(from, message) });
    this.#driver.start();
  }

  /**
   * Joins a group through the given seeds, and resolves when one has answered. The seeds are also retried later, so a
   * partitioned group heals automatically. Give all members the same seeds: a member skips itself, and the first two
   * that reach each other start the group.
   *
   * @param seeds - the addresses of some members, by name; or only their names, if the transport knows the addresses
   * @throws InvalidOptionError for invalid arguments; {@link ClosedError} once closed; the signal's reason on abort
   * @throws QuorateError with code `no-seed` when no seed has answered in time. Its outcome is `unknown`, since the
   * seeds are still retried
   * @throws QuorateError with code `same-id` when a running member that started later has the same name
   */
  async join(seeds: FixedMembers, options: JoinOptions = {}): Promise<void> {
    checkOptionKeys('join', options, 'signal timeoutMs', this.reporter);
    const signal = checkSignal(options.signal);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? JOIN_TIMEOUT_MS, { min: 1, integer: false });
    const listed = listMembers('seeds', seeds);
    const names = listed.map(({ id }) => checkNodeId('seeds', id)).filter((name) => name !== this.#transport.id);
    dialRecord(this.#transport, listed);
    void this.#announce({ type: 'join', seeds: names });
    this.#hasLeft = false;
    if (names.length === 0) return this.joinProgress.complete();
    this.joinProgress.hasSeeds = true;
    // The member keeps trying, so it may still join.
    await this.#waitForSeed(names, timeoutMs, signal).catch((error: unknown) => {
      throw error === signal?.reason ? error : withUnknownOutcome(error, { staysRefusal: true });
    });
  }

  /** Aborts with a {@link ClosedError} when the membership is closed or has failed. @internal */
  get ended(): AbortSignal {
    return this.#lifetime.signal;
  }

  /** Whether `leave` was called, with no `join` after it. @internal */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** How many members are alive or suspected, including this one. O(1). @internal */
  get living(): number {
    return this.#machine.size;
  }

  /**
   * Returns all known members sorted by name, including this one and those that failed or left within `forgetAfterMs`.
   * O(n log n).
   */
  members(): Member[] {
    return copyData([this.#machine.self, ...this.#machine.members()]).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the member with this name; `undefined` if it is unknown. */
  member(name: NodeId): Member | undefined {
    return copyData(name === this.#transport.id ? this.#machine.self : this.#machine.member(name));
  }

  /**
   * Replaces this member's metadata. Entries set with `setMetadataEntry` are kept.
   *
   * @throws InvalidOptionError when the metadata is too large, {@link ClosedError} once closed
   */
  setMetadata(metadata: MemberMetadata): void {
    void this.#publishMetadata(this.#metadata.withBase(metadata));
  }

  /**
   * Sets one entry of the metadata, or removes it with `null`; `setMetadata` leaves it in place. Use it when
   * independent parts of a program each publish metadata. Resolves when this member's own record has the change; others
   * learn of it by gossip.
   *
   * @throws InvalidOptionError when all metadata together would be too large; {@link ClosedError} once the membership
   * is closed. Both are thrown synchronously
   */
  setMetadataEntry(name: string, value: string | null): Promise<void> {
    return this.#publishMetadata(this.#metadata.withEntry(name, value));
  }

  #publishMetadata(metadata: OwnMetadata): Promise<void> {
    const announced = this.#announce({ type: 'describe', metadata: metadata.all });
    this.#metadata = metadata;
    return announced;
  }

  /** Submits a command that may change this member's record. Resolves once the machine has processed it. */
  #announce(command: MembershipCommand): Promise<void> {
    const before = this.#machine.self;
    this.#command(command);
    const processed = new Promise<void>((resolve) => soon(this.#clock, resolve));
    return processed.then(() => {
      const { self } = this.#machine;
      if (self !== before) callListeners(() => this.emit('announced', self));
    });
  }

  /**
   * Sends a value to all members, including this one, as the event `broadcast`. It arrives at most once, after a few
   * rounds of gossip. Members can miss it even on a perfect network, so do not use it for data that all must agree on.
   *
   * @param value - the value to send; name and value together may take at most 512 bytes as MessagePack
   * @throws InvalidOptionError when the value is too large; OverloadedError when the queue is full; QuorateError with
   * code `not-encodable` when the value cannot be encoded; {@link ClosedError} once closed
   */
  broadcast(name: string, value: unknown = null): void {
    this.#broadcasts.broadcast(name, value);
  }

  /**
   * Sends a query to all members, including this one. Resolves when all have answered or the time is up.
   * A member that is still joining first waits for a seed, for `timeoutMs` or 10 s.
   *
   * @throws the same errors as {@link Membership.broadcast}; QuorateError with code `no-seed` if no seed has answered in
   * time; the signal's reason when the signal aborts
   */
  query(name: string, value: unknown = null, options: QueryOptions = {}): Promise<QueryResult> {
    const joined = this.joinProgress.isPending ? () => this.awaitJoin(options) : undefined;
    return this.#broadcasts.query(name, value, options, joined);
  }

  /**
   * Waits until a pending join is complete.
   *
   * @throws QuorateError with code `no-seed`; {@link ClosedError}; the signal's reason
   * @internal
   */
  async awaitJoin({ timeoutMs = JOIN_TIMEOUT_MS, signal }: QueryOptions = {}): Promise<void> {
    const limit = { clock: this.#clock, timeoutMs: checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }) };
    const joined = Promise.withResolvers<void>();
    const { listeners } = this.joinProgress;
    listeners.add(joined.resolve);
    await waitWhileOpen(this.ended, checkSignal(signal), (signal) =>
      waitAtMost({ ...limit, signal }, joined.promise),
    ).finally(() => listeners.delete(joined.resolve));
    if (this.joinProgress.isPending) throw notJoinedError(timeoutMs);
  }

  /** Sets the handler for queries with this name. A member without a handler does not answer. */
  answer(name: string, handler: QueryHandler): void {
    this.#broadcasts.answer(name, handler);
  }

  /**
   * Sets the network coordinates that this member sends in its answers to pings: at most 16 numbers. `null` sends none.
   */
  locate(coordinate: readonly number[] | null): void {
    this.#command({ type: 'locate', coordinate });
  }

  /** Returns this member's status and counters. */
  status(): MembershipStatus {
    const [failed, malformed, dropped] = [this.#failure, this.#malformedCount, this.#droppedCount];
    const { self, slowness, waiting } = this.#machine;
    const queuedNews = waiting.updates + waiting.events;
    return { self, failed, ...this.#machine.counters(), malformed, dropped, slowness, queuedNews };
  }

  /**
   * Announces that this member is leaving, so that the others do not suspect it. Resolves after about a second, when
   * enough members have been notified, or up to five if many leave at once. The member can `join` again.
   */
  async leave(): Promise<void> {
    if (this.#lifetime.isClosed) return;
    void this.#announce({ type: 'leave' });
    this.#hasLeft = true;
    await holdProcessUntil(this.#clock, (this.#leaving ??= Promise.withResolvers<void>()).promise);
  }

  /**
   * Closes at once, without notifying the group. Unless this member has left, the others will declare it failed.
   * Closing twice is harmless.
   */
  async close(): Promise<void> {
    this.#end(new ClosedError('this Membership'));
  }

  /** Calls {@link close}, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Waits until a seed answers. */
  async #waitForSeed(names: readonly NodeId[], timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (await this.#joins.until({ clock: this.#clock, timeoutMs, signal }, () => true)) return;
    throw this.#machine.standing === 'displaced' ? nameTakenError(this.#nameHolder!) : noSeedError(names, timeoutMs);
  }

  #command(command: MembershipCommand): void {
    this.#lifetime.requireOpen();
    this.#driver.input({ type: 'command', command });
  }

  #end(reason: Error): void {
    if (this.#lifetime.isClosed) return;
    void this.#lifetime.close();
    this.#stopListening();
    this.#driver.close();
    this.#addresses.close();
    this.#broadcasts.close();
    this.#joins.rejectAll(reason);
    this.#leaving?.resolve();
  }

  #fail(cause: unknown): void {
    const message = `membership has failed: ${reasonOf(cause)}; fix the cause and create a new Membership`;
    const error = new QuorateError('membership-failed', message, { cause });
    this.#failure = error;
    this.#end(error);
    this.#emitError(error);
  }

  #send(to: NodeId, message: MembershipMessage): void {
    if (!this.#channel.send(to, packMessage(message))) this.#droppedCount++;
  }

  #receive(from: NodeId, value: unknown): void {
    const message = parseMessage(value);
    if (message === undefined) this.#malformedCount++;
    else this.#driver.input({ type: 'message', from, message });
  }

  #deliver(output: MembershipOutput): void {
    switch (output.type) {
      case 'synced':
        this.#joins.check();
        return this.joinProgress.complete();
      case 'departed':
        this.#leaving?.resolve();
        this.#leaving = null;
        return;
      case 'refused':
        return this.#emitError(new OverloadedError(`member ${output.name} is ignored: the group`, output.limit));
      case 'event':
        return void this.#onEvent(output.event, output.isOwn);
      case 'answer':
        return this.#broadcasts.receiveAnswer(output.time, output.by, output.body);
      case 'answered':
        return callListeners(() => this.emit('answered', output));
      case 'forgotten':
        return this.#updateAddress(output.member);
      case 'namesake': // notify an older process that a newer process has taken its name
        return sendAt(this.#transport, this.#channel, output.name, output.address, packMessage(output.message));
      case 'conflict':
        return this.#onConflict(output.member);
      case 'joined':
      case 'restarted':
      case 'updated':
      case 'left':
        this.#updateAddress(output.member);
        if (this.living > 1) this.joinProgress.complete();
        break;
      case 'suspected':
      case 'recovered':
      case 'failed':
    }
    callListeners(() => this.emit(output.type, copyData(output.member)));
  }

  async #onEvent(event: GroupEvent, isOwn: boolean): Promise<void> {
    try {
      const broadcast = await this.#broadcasts.receive(event, isOwn);
      if (broadcast !== null) callListeners(() => this.emit('broadcast', broadcast));
    } catch (cause) {
      const message = `could not read or answer "${event.name}" from ${event.origin}: ${reasonOf(cause)}`;
      if (!this.#lifetime.isClosed) this.#emitError(new QuorateError('query-failed', message, { cause }));
    }
  }

  #onConflict(holder: Member): void {
    this.#nameHolder = holder;
    const isJoining = this.#joins.size > 0;
    this.#joins.rejectAll(nameTakenError(holder));
    callListeners(() => this.emit('conflict', holder) || isJoining || this.#report(nameTakenError(holder)));
  }

  #emitError(error: QuorateError): void {
    callListeners(() => this.emit('error', error) || this.unheard(error));
  }

  /** Handles an `error` event that has no listener. @internal */
  unheard(error: unknown): void {
    if (error !== this.#failure || this.#hasOnError) this.#report(error);
    if (error === this.#failure) throw error;
  }

  /** Updates a member's address in the transport. Batched per microtask, because each update scans all addresses. */
  #updateAddress(member: Member): void {
    if (this.#pendingAddresses.push(member) > 1) return;
    inMicrotask(() => {
      const moved = this.#pendingAddresses.splice(0);
      if (this.#lifetime.isClosed) return;
      const isPresent = ({ name }: Member): boolean => (this.member(name)?.state ?? 'left') !== 'left';
      this.#addresses.add(
        moved.filter(isPresent).map(({ name, address }) => ({ id: name, address, role: 'voter' as const })),
      );
      if (!moved.every(isPresent))
        this.#addresses.keep(
          this.members()
            .filter(isPresent)
            .map(({ name }) => name),
        );
    });
  }
}

/** Further methods inherited from `Emitter`. */
export interface Membership extends NodeEmitter {}
