import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { GossipQueue } from './gossip-queue.ts';
import type { Group } from './group.ts';
import type { Member } from './member.ts';
import {
  eventBytes,
  eventKey,
  MESSAGE_BYTES,
  updateBytes,
  type GroupEvent,
  type MemberUpdate,
  type Piggyback,
} from './messages.ts';
import type { MembershipState } from './state.ts';

const NONE: readonly never[] = Object.freeze([]);

/** The capacity of the event queue: about as many events as 1000 members can spread in a few seconds. */
export const MAX_EVENTS = 1024;

/**
 * The maximum number of gossip rounds in which a leaving member forwards the departures of other members. The limit
 * lets it finish leaving within a shutdown's grace period.
 */
const MAX_RELAY_ROUNDS = 20;

/**
 * Spreads member updates and events (the application's broadcasts and queries). They are piggybacked on other messages,
 * and also sent in periodic gossip rounds while any are queued.
 */
export class Dissemination {
  readonly #group: Group;
  readonly #updates: GossipQueue<MemberUpdate>;
  readonly #events: GossipQueue<GroupEvent>;
  #gossipAt: number;
  /** Events get priority in every second message, so that neither updates nor events starve. */
  #eventsFirst: boolean;
  /** How many gossip rounds this member has spent forwarding other departures while it leaves. */
  #relayRounds: number;

  constructor(group: Group, state: MembershipState) {
    this.#group = group;
    this.#updates = new GossipQueue(state.updates);
    this.#events = new GossipQueue(state.events);
    this.#gossipAt = state.timers['gossip']!;
    this.#eventsFirst = state.eventsFirst;
    this.#relayRounds = state.relayRounds ?? 0;
  }

  /** The time of the next gossip round; `Infinity` while nothing is queued. */
  get gossipAt(): number {
    return this.#gossipAt;
  }

  /** The lengths of the two queues. */
  get queueLengths(): { readonly updates: number; readonly events: number } {
    return { updates: this.#updates.size, events: this.#events.size };
  }

  /**
   * Whether a new local event may be queued. A full queue refuses events. A queue that will be full only once the
   * `incoming` events arrive still accepts more, provided that the events it then evicts have been sent at least once,
   * or that this member has no peers.
   *
   * @param incoming - the number of events that were accepted but have not reached the queue yet
   */
  canQueueEvent(incoming: number): boolean {
    const { size } = this.#events;
    if (size + incoming < MAX_EVENTS) return true;
    return size < MAX_EVENTS && (this.#group.size === 1 || this.#events.unsent + incoming < MAX_EVENTS);
  }

  state(): Pick<MembershipState, 'updates' | 'events' | 'eventsFirst' | 'relayRounds'> {
    return {
      updates: this.#updates.state(),
      events: this.#events.state(),
      eventsFirst: this.#eventsFirst,
      ...(this.#relayRounds > 0 && { relayRounds: this.#relayRounds }),
    };
  }

  /** Queues an update, replacing any queued update about the same member. */
  enqueue(update: MemberUpdate, now: number): void {
    if (!this.#shouldGossip(update.member.name, update.member.state)) return;
    this.#updates.add(update.member.name, update, updateBytes(update));
    this.#scheduleGossip(now);
  }

  /** Queues the first update about a previously unknown member. */
  enqueueNew(update: MemberUpdate, now: number): void {
    if (!this.#shouldGossip(update.member.name, update.member.state)) return;
    this.#updates.addNew(update.member.name, update, updateBytes(update));
    this.#scheduleGossip(now);
  }

  /**
   * Drops updates that were already sent. Called when a random peer has the same member list, so they have spread.
   * Keeps suspicions, which the peer may still lack.
   */
  dropSent(): void {
    this.#updates.retain(({ member }, sent) => sent === 0 || member.state === 'suspect');
  }

  /** Drops the queued update about a member. */
  drop(name: NodeId): void {
    this.#updates.delete(name);
  }

  /** Queues an event. If the queue is full, evicts the event that was sent most often. */
  enqueueEvent(event: GroupEvent, now: number): void {
    if (!this.#shouldGossip(event.origin)) return;
    if (this.#events.size >= MAX_EVENTS) this.#events.evict();
    this.#events.add(eventKey(event), event, eventBytes(event));
    this.#scheduleGossip(now);
  }

  /**
   * Called when this member's status becomes `leaving`: from now on it gossips only departures and its own updates and
   * events.
   */
  beginLeave(now: number): void {
    this.#relayRounds = 0;
    this.#updates.retain(({ member }) => this.#shouldGossip(member.name, member.state));
    this.#events.retain(({ origin }) => this.#shouldGossip(origin));
    this.gossipNow(now);
  }

  /**
   * Whether to gossip an update about a member, or an event from that member. A leaving member gossips only its own
   * items and the departures of other members. It must relay departures because, when most members leave at once, most
   * of their messages go to members that are leaving too.
   */
  #shouldGossip(name: NodeId, state?: Member['state']): boolean {
    if (this.#group.status !== 'leaving' || name === this.#group.self.name) return true;
    return state === 'left' && this.#relayRounds < MAX_RELAY_ROUNDS;
  }

  /** Makes the next gossip round due immediately. */
  gossipNow(now: number): void {
    this.#gossipAt = now;
  }

  /**
   * Takes the updates and events to piggyback on a message. If the receiver is itself suspected or declared failed,
   * that update goes first, so that the receiver can refute it.
   */
  takePiggyback(to: NodeId): Piggyback {
    const updateToRefute = this.#group.members.updateIfNotAlive(to);
    const mustRefute = updateToRefute !== undefined;
    if (!mustRefute && this.#updates.size + this.#events.size === 0) return { updates: NONE, events: NONE };
    const updates: MemberUpdate[] = mustRefute ? [updateToRefute] : [];
    const events: GroupEvent[] = [];
    const bytes = this.#group.options.maxPacketBytes - MESSAGE_BYTES - (mustRefute ? updateBytes(updateToRefute) : 0);
    const limit = this.#retransmitLimit();
    if (this.#events.size > 0) this.#eventsFirst = !this.#eventsFirst;
    if (this.#eventsFirst) this.#updates.take(updates, this.#events.take(events, bytes, limit), limit);
    else this.#events.take(events, this.#updates.take(updates, bytes, limit), limit);
    return { updates, events };
  }

  /** Gossips to random members. Returns `true` if no further round is needed. */
  gossip(now: number): boolean {
    const { members, random, options } = this.#group;
    const receivers = members.sample(options.gossipFanout, random);
    for (const { name } of receivers) {
      if (this.#areQueuesEmpty) break;
      const { updates, events } = this.takePiggyback(name);
      this.#group.send(name, { type: 'gossip', updates, events });
    }
    if (this.#group.status === 'leaving' && this.#updates.size > 1 && ++this.#relayRounds === MAX_RELAY_ROUNDS)
      this.#updates.retain(({ member }) => this.#shouldGossip(member.name));
    const isDone = this.#areQueuesEmpty || receivers.length === 0;
    this.#gossipAt = isDone ? Infinity : now + options.gossipIntervalMs;
    return isDone;
  }

  /** Cancels the next gossip round. */
  stop(): void {
    this.#gossipAt = Infinity;
  }

  get #areQueuesEmpty(): boolean {
    return this.#updates.size + this.#events.size === 0;
  }

  #scheduleGossip(now: number): void {
    if (this.#gossipAt !== Infinity) return;
    this.#gossipAt = now + this.#group.options.gossipIntervalMs * nextRandom(this.#group.random);
  }

  /** How many times each item is sent. */
  #retransmitLimit(): number {
    return this.#group.options.retransmitMultiplier * Math.ceil(Math.log10(this.#group.size + 1));
  }
}
