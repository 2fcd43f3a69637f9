/**
 * Deduplicates the broadcasts and queries that arrive by gossip. An event is identified by its sender's `run`, an id
 * that changes at each restart, and by its logical time.
 */
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { Dissemination } from './dissemination.ts';
import type { Group } from './group.ts';
import { eventKey, type Answer, type GroupEvent } from './messages.ts';
import type { MembershipState } from './state.ts';

/** An event that was delivered. */
export interface SeenEvent {
  readonly key: string;
  /** The id of the process that sent the event. A member gets a new `run` id each time it restarts. */
  readonly run: string;
  readonly time: number;
}

/** A summary of the events of one run that were delivered and then forgotten. */
export interface ForgottenEvents {
  readonly run: string;
  /** The logical time of the last such event. Events up to this time are not accepted again. */
  readonly time: number;
}

/** How many events are remembered for deduplication: more than are in flight at any time. */
const MAX_SEEN = 1024;
/** The maximum number of sending processes for which {@link ForgottenEvents} are stored. */
const MAX_RUNS = 1024;

/** Delivers each broadcast or query once, and routes the answers to queries. */
export class GroupEvents {
  readonly #group: Group;
  readonly #gossip: Dissemination;
  /** Delivered events by key, in order of arrival. */
  readonly #seenEvents = new LinkedMap<string, SeenEvent>();
  /**
   * For each sending process (`run`), the highest logical time evicted from `#seenEvents`; its events up to that time
   * count as duplicates. Least recently updated first. A single global cutoff would drop new events of a restarted or
   * partitioned member, whose logical clock lags behind.
   */
  readonly #evictedByRun = new LinkedMap<string, ForgottenEvents>();
  /**
   * The fallback cutoff for processes without an entry in `#evictedByRun`: their events up to this logical time count
   * as duplicates.
   */
  #evictedTime: number;

  constructor(group: Group, gossip: Dissemination, state: MembershipState) {
    this.#group = group;
    this.#gossip = gossip;
    this.#evictedTime = state.forgottenTime;
    for (const events of state.forgottenRuns) this.#evictedByRun.set(events.run, events);
    for (const event of state.seen) this.#seenEvents.set(event.key, event);
  }

  state(): Pick<MembershipState, 'seen' | 'forgottenRuns' | 'forgottenTime'> {
    const [seen, forgottenRuns] = [[...this.#seenEvents.values()], [...this.#evictedByRun.values()]];
    return { seen, forgottenRuns, forgottenTime: this.#evictedTime };
  }

  /** Sends an event to all members, including this member. */
  broadcast(event: Pick<GroupEvent, 'name' | 'body' | 'relays'>, now: number): void {
    const { name: origin, run } = this.#group.self;
    const { name, body, relays } = event;
    this.learn({ name, body, relays, origin, run, time: this.#group.time + 1 }, now, true);
  }

  /** Delivers and gossips an event, unless it is a duplicate. */
  learn(event: GroupEvent, now: number, isOwn = false): void {
    const key = eventKey(event);
    const evictedUpTo = this.#evictedByRun.get(event.run)?.time ?? this.#evictedTime;
    if (event.time <= evictedUpTo || this.#seenEvents.has(key)) return;
    this.#group.time = Math.max(this.#group.time, event.time);
    this.#seenEvents.set(key, { key, run: event.run, time: event.time });
    if (this.#seenEvents.size > MAX_SEEN) this.#evictOldest();
    this.#gossip.enqueueEvent(event, now);
    this.#group.output({ type: 'event', event, isOwn });
  }

  /** Answers a query directly, and through `relays` other members. */
  answer({ origin: to, run, time, relays }: Omit<GroupEvent, 'name' | 'body'>, body: Uint8Array): void {
    const { self, members, random } = this.#group;
    const answer: Answer = { type: 'answer', to, by: self.name, time, body, run };
    if (to === self.name) return this.receive(answer);
    this.#group.send(to, answer);
    for (const { name } of members.sample(relays ?? 0, random, to)) this.#group.send(name, answer);
  }

  /** Delivers an answer that is addressed to this member, or relays it to its addressee. */
  receive(answer: Answer): void {
    const { to, by, time, body, run } = answer;
    const { self } = this.#group;
    if (to === self.name) {
      if (run === undefined || run === self.run) this.#group.output({ type: 'answer', time, by, body });
    } else if (this.#group.members.get(to) !== undefined) {
      this.#group.send(to, answer);
    }
  }

  #evictOldest(): void {
    const { key, run, time } = this.#seenEvents.first!;
    this.#seenEvents.delete(key);
    const before = this.#evictedByRun.get(run)?.time ?? 0;
    this.#evictedByRun.set(run, { run, time: Math.max(before, time) });
    if (this.#evictedByRun.size <= MAX_RUNS) return;
    const oldest = this.#evictedByRun.first!;
    this.#evictedByRun.delete(oldest.run);
    this.#evictedTime = Math.max(this.#evictedTime, oldest.time);
  }
}
