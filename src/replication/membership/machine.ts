import { NOTHING, type Effects, type Input, type Machine } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import type { WithGpidOrText } from '../../id/gpid.ts';
import type { MembershipCommand, MembershipOutput } from './commands.ts';
import { Dissemination } from './dissemination.ts';
import { Exchange } from './exchange.ts';
import { GroupEvents } from './group-events.ts';
import { Group } from './group.ts';
import { MemberUpdates } from './member-updates.ts';
import { checkMetadata, contradicts, withState, type Member, type MemberMetadata } from './member.ts';
import type { MembershipMessage, MemberUpdate, Sync } from './messages.ts';
import { resolveOptions, type MembershipMachineOptions } from './options.ts';
import { OwnRecord } from './own-record.ts';
import { Probing } from './probing.ts';
import type { MembershipCounters, MembershipState, Standing } from './state.ts';

/**
 * Group membership by SWIM with the Lifeguard extensions. Each member pings the others in turn, and updates spread by
 * gossip. A member that does not answer is suspected before it is declared failed.
 *
 * A message takes constant time, whatever the size of the group. The exception is `sync`, which compares the full
 * member lists.
 *
 * @group Machine
 */
export class MembershipMachine implements Machine<
  MembershipMessage,
  MembershipCommand,
  MembershipOutput,
  never,
  MembershipState
> {
  readonly #group: Group;
  readonly #gossip: Dissemination;
  readonly #memberUpdates: MemberUpdates;
  readonly #ownRecord: OwnRecord;
  readonly #probing: Probing;
  readonly #exchange: Exchange;
  readonly #events: GroupEvents;
  #coordinate: readonly number[] | null;
  #isStarted: boolean;
  #now = -Infinity;

  /** @throws InvalidOptionError */
  constructor(options: WithGpidOrText<MembershipMachineOptions>, state: MembershipState) {
    const group = (this.#group = new Group(resolveOptions(options), state));
    const gossip = (this.#gossip = new Dissemination(group, state));
    this.#memberUpdates = new MemberUpdates(group, gossip);
    this.#probing = new Probing(group, gossip, state, (name, run, now) => this.#memberUpdates.suspect(name, run, now));
    this.#exchange = new Exchange(group, state);
    this.#events = new GroupEvents(group, gossip, state);
    this.#ownRecord = new OwnRecord(group, gossip, {
      start: (now) => this.#start(now),
      pause: (now) => this.#pause(now),
      refuted: () => this.#probing.adjustSlowness(1),
    });
    this.#coordinate = state.coordinate;
    this.#isStarted = state.timers['probe'] !== -Infinity;
  }

  get wakeAt(): number {
    const { sync, heal } = this.#exchange.timers;
    return Math.min(this.#probing.wakeAt, this.#memberUpdates.wakeAt, this.#gossip.gossipAt, sync, heal);
  }

  step(input: Input<MembershipMessage, MembershipCommand>, now: number): void {
    if (now !== this.#now) this.#advanceTime(now);
    if (input.type === 'message') this.#receive(input.from, input.message, now);
    else if (input.type === 'command') this.#runCommand(input.command, now);
  }

  take(): Effects<MembershipMessage, MembershipOutput, never> {
    // Fire timers only after all received messages were processed, so that an answer that has already arrived does not
    // time out.
    if (this.#isStarted && this.wakeAt <= this.#now) this.#runDueTimers(this.#now);
    const { messages, outputs } = this.#group.takeEffects();
    return messages.length + outputs.length === 0 ? NOTHING : { writes: NOTHING.writes, messages, outputs };
  }

  state(): MembershipState {
    const { random, self, status, time, members, counters } = this.#group;
    const { timers, ...tableState } = members.state();
    return {
      random: { ...random },
      self,
      standing: status,
      time,
      ...tableState,
      ...this.#exchange.state(),
      ...this.#gossip.state(),
      ...this.#events.state(),
      probing: this.#probing.state(),
      coordinate: this.#coordinate,
      timers: { ...this.#probing.timers, gossip: this.#gossip.gossipAt, ...this.#exchange.timers, ...timers },
      counters: { ...counters },
    };
  }

  /** This member's own record. */
  get self(): Member {
    return this.#group.self;
  }

  /** Whether this member is in the group, is leaving, has left, or was displaced by another process with its name. */
  get standing(): Standing {
    return this.#group.status;
  }

  /** Returns another member by name; `undefined` if it is unknown. */
  member(name: NodeId): Member | undefined {
    return this.#group.members.get(name);
  }

  /** All other known members, including those that failed or left. */
  members(): Iterable<Member> {
    return this.#group.members.members();
  }

  /** How many members are alive or suspected, including this one. */
  get size(): number {
    return this.#group.size;
  }

  /**
   * How slow this member appears to be; 0 when healthy. Its probe interval is multiplied by this number plus 1.
   */
  get slowness(): number {
    return this.#probing.slowness;
  }

  /** How many updates and events wait to be gossiped. */
  get waiting(): { readonly updates: number; readonly events: number } {
    return this.#gossip.queueLengths;
  }

  /** Whether the gossip queue can accept another event, given that `incoming` events are already about to be queued. */
  takesEvent(incoming: number): boolean {
    return this.#gossip.canQueueEvent(incoming);
  }

  /** The current counters. */
  counters(): MembershipCounters {
    return { ...this.#group.counters };
  }

  /** Advances the clock. Starts the machine on the first call, and detects process pauses. */
  #advanceTime(now: number): void {
    const lateMs = now - this.wakeAt;
    this.#now = now;
    if (!this.#isStarted) {
      this.#isStarted = true;
      return this.#start(now);
    }
    const { options, counters, members, status } = this.#group;
    if (lateMs <= options.probeIntervalMs || status !== 'member') return;
    // This process was paused, so silence during that time is no evidence that other members failed.
    counters.pauses++;
    this.#probing.adjustSlowness(1);
    this.#probing.start(now + options.probeIntervalMs);
    members.extendDeadlines(lateMs);
  }

  /** Starts probing and syncing, with jitter so that members that start together do not run in lockstep. */
  #start(now: number): void {
    this.#probing.start(now + this.#group.options.probeIntervalMs * (0.01 + nextRandom(this.#group.random)));
    this.#exchange.start(now);
  }

  #pause(now: number): void {
    this.#probing.start(Infinity);
    this.#gossip.stop();
    this.#exchange.onDisplaced(now);
  }

  /** Runs a host command: `describe` sets the metadata, `tell` broadcasts, and `locate` sets the network coordinate. */
  #runCommand(command: MembershipCommand, now: number): void {
    switch (command.type) {
      case 'join':
        return this.#join(command.seeds, now);
      case 'describe':
        return this.#setMetadata(checkMetadata(command.metadata), now);
      case 'tell':
        return this.#events.broadcast(command, now);
      case 'answer':
        return this.#events.answer(command.event, command.body);
      case 'locate':
        this.#coordinate = command.coordinate;
        return;
      case 'leave':
        return this.#leave(now);
    }
  }

  #join(seeds: readonly NodeId[], now: number): void {
    const { status, self } = this.#group;
    if (status === 'leaving' || status === 'left') {
      this.#group.status = 'member';
      this.#ownRecord.publish({ state: 'alive' }, now);
      this.#start(now);
    }
    const others = seeds.filter((name) => name !== self.name);
    if (others.length > 0) this.#exchange.join(others, now);
  }

  #setMetadata(metadata: MemberMetadata, now: number): void {
    if (this.#group.status === 'member') this.#ownRecord.publish({ metadata }, now);
    else this.#group.self = Object.freeze({ ...this.#group.self, metadata });
  }

  #leave(now: number): void {
    const { status, members } = this.#group;
    this.#probing.start(Infinity);
    this.#exchange.stop();
    if (status === 'leaving') return;
    if (status === 'member') this.#ownRecord.publish({ state: 'left' }, now);
    this.#group.status = 'leaving';
    if (status === 'member' && members.liveCount > 0) this.#gossip.beginLeave(now);
    else this.#depart();
  }

  #depart(): void {
    this.#group.status = 'left';
    this.#gossip.stop();
    this.#group.output({ type: 'departed' });
  }

  /**
   * Handles a message. A ping names the process that it is meant for (`run`); if that is a predecessor of this process,
   * the reply is this member's current record instead of an ack.
   */
  #receive(from: NodeId, message: MembershipMessage, now: number): void {
    if (message.type === 'sync') return this.#onSync(from, message, now);
    if (message.type === 'nack') return this.#probing.nack(from, message.sequence);
    if (message.type === 'answer') return this.#events.receive(message);
    for (const update of message.updates) this.#applyUpdate(update, from, now);
    for (const event of message.events) this.#events.learn(event, now);
    if (this.#group.status === 'displaced') return;
    switch (message.type) {
      case 'ping': {
        const { sequence, run } = message;
        if (run !== this.#group.self.run) return this.#ownRecord.sendTo(from);
        const { updates, events } = this.#gossip.takePiggyback(from);
        return this.#group.send(from, { type: 'ack', sequence, coordinate: this.#coordinate, updates, events });
      }
      case 'ack':
        return this.#probing.ack(from, message, now);
      case 'pingRequest':
        return this.#probing.relayPing(from, message, now);
      case 'gossip':
        // The sender may not know that it was declared failed. Notify it, so that it can refute that.
        if (this.member(from)?.state === 'failed')
          this.#group.send(from, { type: 'gossip', ...this.#gossip.takePiggyback(from) });
    }
  }

  /** Applies an update about a known member, this member, or a new member. */
  #applyUpdate(update: MemberUpdate, from: NodeId, now: number): void {
    const { member } = update;
    const known = this.member(member.name);
    // The sender's own record contradicts the local copy. Syncs would never repair that, because digests do not cover
    // metadata. So send the local copy back: the sender then republishes its record with a higher incarnation.
    if (known?.name === from && contradicts(member, known))
      this.#group.send(from, { type: 'gossip', updates: [{ member: known, accuser: null }], events: [] });
    if (known !== undefined) this.#memberUpdates.applyKnown(update, known, from, now);
    else if (member.name === this.#group.self.name) this.#ownRecord.receive(member, from, now);
    else this.#memberUpdates.applyNew(update, now);
  }

  /**
   * Merges a peer's member list. Its failed members are only suspected here: after a partition, each side considers the
   * other failed.
   */
  #onSync(from: NodeId, sync: Sync, now: number): void {
    const { members, time, ask, digest } = sync;
    this.#group.time = Math.max(this.#group.time, time);
    for (const member of members) {
      const isSuspectOrFailed = member.state === 'failed' || member.state === 'suspect';
      if (!isSuspectOrFailed || member.name === this.#group.self.name)
        this.#applyUpdate({ member, accuser: null }, from, now);
      else if (member.name !== from && (member.state === 'suspect' || this.#memberUpdates.isLive(member.name)))
        this.#applyUpdate({ member: withState(member, 'suspect'), accuser: from }, from, now);
    }
    if (ask) return this.#exchange.answer(from, digest);
    if (this.#exchange.onResponse(from, sync, this.#gossip.queueLengths.updates, now)) this.#gossip.dropSent();
    this.#group.output({ type: 'synced', peer: from });
  }

  /** Runs the timers that are due. */
  #runDueTimers(now: number): void {
    this.#probing.runDueTimers(now);
    this.#memberUpdates.expire(now);
    if (this.#gossip.gossipAt <= now) {
      const isDone = this.#gossip.gossip(now);
      if (isDone && this.#group.status === 'leaving') this.#depart();
    }
    this.#exchange.runDueTimers(now);
  }
}

/** Creates a machine that continues from the given state. @throws InvalidOptionError @group Machine */
export function create(options: MembershipMachineOptions, state: MembershipState): MembershipMachine {
  return new MembershipMachine(options, state);
}
