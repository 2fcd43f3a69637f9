import type { NodeId } from '../../base/core/node-id.js';
import { nextRandom } from '../../base/core/random.js';
import { GossipQueue } from './gossip-queue.js';
import type { Group } from './group.js';
import type { Member } from './member.js';
import {
  eventBytes,
  eventKey,
  MESSAGE_BYTES,
  updateBytes,
  type GroupEvent,
  type MemberUpdate,
  type Piggyback,
} from './messages.js';
import type { MembershipState } from './state.js';

const NONE: readonly never[] = Object.freeze([]);

/** How many events wait to be passed on at most: what 1000 members can carry in some seconds. */
export const MAX_EVENTS = 1024;

/** For how many rounds a leaving member relays departures, so that it ends within a shutdown's grace period. */
const MAX_RELAY_ROUNDS = 20;

/** Passes news on: with each message that is sent anyway, and to some members now and then while there is any. */
export class Dissemination {
  readonly #group: Group;
  readonly #updates: GossipQueue<MemberUpdate>;
  readonly #events: GossipQueue<GroupEvent>;
  #gossipAt: number;
  /** In every second message events come first, so that neither kind of news keeps the other from travelling. */
  #eventsFirst: boolean;
  #relayRounds: number;

  constructor(group: Group, state: MembershipState) {
    this.#group = group;
    this.#updates = new GossipQueue(state.updates);
    this.#events = new GossipQueue(state.events);
    this.#gossipAt = state.timers['gossip']!;
    this.#eventsFirst = state.eventsFirst;
    this.#relayRounds = state.relayRounds ?? 0;
  }

  /** When news is sent next; `Infinity` while there is none. */
  get gossipAt(): number {
    return this.#gossipAt;
  }

  /** How many things are to be passed on. */
  get waiting(): { readonly updates: number; readonly events: number } {
    return { updates: this.#updates.size, events: this.#events.size };
  }

  /** Whether another event may follow those that are on their way here. A burst displaces only what was sent. */
  takesEvent(coming: number): boolean {
    const { size } = this.#events;
    if (size + coming < MAX_EVENTS) return true;
    return size < MAX_EVENTS && (this.#group.size === 1 || this.#events.unsent + coming < MAX_EVENTS);
  }

  state(): Pick<MembershipState, 'updates' | 'events' | 'eventsFirst' | 'relayRounds'> {
    return {
      updates: this.#updates.state(),
      events: this.#events.state(),
      eventsFirst: this.#eventsFirst,
      ...(this.#relayRounds > 0 && { relayRounds: this.#relayRounds }),
    };
  }

  /** Passes on what is new of a member, in place of what was. */
  pass(update: MemberUpdate, now: number): void {
    if (!this.#isPassed(update.member.name, update.member.state)) return;
    this.#updates.add(update.member.name, update, updateBytes(update));
    this.#arm(now);
  }

  /** Passes on the first news of a member that was not known. */
  passFirst(update: MemberUpdate, now: number): void {
    if (!this.#isPassed(update.member.name, update.member.state)) return;
    this.#updates.addNew(update.member.name, update, updateBytes(update));
    this.#arm(now);
  }

  /** One that was drawn at random knows the same members: news of them has got around. It may not know who is suspected. */
  spread(): void {
    this.#updates.retain(({ member }, sent) => sent === 0 || member.state === 'suspect');
  }

  /** Says no more of a member. */
  drop(name: NodeId): void {
    this.#updates.delete(name);
  }

  /** Passes on an event. Of too many the one that was sent most often makes room. */
  passEvent(event: GroupEvent, now: number): void {
    if (!this.#isPassed(event.origin)) return;
    if (this.#events.size >= MAX_EVENTS) this.#events.shed();
    this.#events.add(eventKey(event), event, eventBytes(event));
    this.#arm(now);
  }

  /** This member leaves: it sends only its own news and departures, and leaves the rest to others. */
  finish(now: number): void {
    this.#relayRounds = 0;
    this.#updates.retain(({ member }) => this.#isPassed(member.name, member.state));
    this.#events.retain(({ origin }) => this.#isPassed(origin));
    this.hurry(now);
  }

  /**
   * Whether news of a member, or from it, is passed on. A leaving member also relays departures: when most members
   * leave at once, their messages reach mostly each other.
   */
  #isPassed(name: NodeId, state?: Member['state']): boolean {
    if (this.#group.standing !== 'leaving' || name === this.#group.self.name) return true;
    return state === 'left' && this.#relayRounds < MAX_RELAY_ROUNDS;
  }

  /** Sends news with the next turn, and not only when it is due. */
  hurry(now: number): void {
    this.#gossipAt = now;
  }

  /** News for a member. What others think of it comes first, if it has to answer that. */
  for(to: NodeId): Piggyback {
    const known = this.#group.members.accusation(to);
    const isAccused = known !== undefined;
    if (!isAccused && this.#updates.size + this.#events.size === 0) return { updates: NONE, events: NONE };
    const updates: MemberUpdate[] = isAccused ? [known] : [];
    const events: GroupEvent[] = [];
    const bytes = this.#group.options.maxPacketBytes - MESSAGE_BYTES - (isAccused ? updateBytes(known) : 0);
    const limit = this.#retransmits();
    if (this.#events.size > 0) this.#eventsFirst = !this.#eventsFirst;
    if (this.#eventsFirst) this.#updates.take(updates, this.#events.take(events, bytes, limit), limit);
    else this.#events.take(events, this.#updates.take(updates, bytes, limit), limit);
    return { updates, events };
  }

  /** Sends news to some members. Returns whether none is left. */
  gossip(now: number): boolean {
    const { members, random, options } = this.#group;
    const receivers = members.some(options.gossipFanout, random);
    for (const { name } of receivers) {
      if (this.#isDone) break;
      const { updates, events } = this.for(name);
      this.#group.send(name, { type: 'gossip', updates, events });
    }
    if (this.#group.standing === 'leaving' && this.#updates.size > 1 && ++this.#relayRounds === MAX_RELAY_ROUNDS)
      this.#updates.retain(({ member }) => this.#isPassed(member.name));
    const isDone = this.#isDone || receivers.length === 0;
    this.#gossipAt = isDone ? Infinity : now + options.gossipIntervalMs;
    return isDone;
  }

  /** Sends nothing more. */
  stop(): void {
    this.#gossipAt = Infinity;
  }

  get #isDone(): boolean {
    return this.#updates.size + this.#events.size === 0;
  }

  #arm(now: number): void {
    if (this.#gossipAt !== Infinity) return;
    this.#gossipAt = now + this.#group.options.gossipIntervalMs * nextRandom(this.#group.random);
  }

  /** How often the same news is sent. */
  #retransmits(): number {
    return this.#group.options.retransmitMultiplier * Math.ceil(Math.log10(this.#group.size + 1));
  }
}
