import type { Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { PartEvent } from './part.js';

/** A {@link PartEvent} with where and when it happened. */
export interface InspectedEvent extends PartEvent {
  /** The sequence number of the event in this process. */
  readonly id: number;
  /** When the event happened, in ISO 8601. */
  readonly at: string;
  /** The name of the part. */
  readonly part: string;
}

/** How many events are kept for those who come later. */
export const KEPT_EVENTS = 200;

/** The longest text of an event: it may have that of an error, which can be of any length. */
const MAX_TEXT = 500;

type Listener = (event: InspectedEvent) => void;

/** The last events of all parts, and who follows them. */
export class EventLog {
  readonly #clock: Clock;
  readonly #kept: InspectedEvent[] = [];
  readonly #listeners = new Set<Listener>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(part: string, { name, message }: PartEvent): void {
    const at = new Date(this.#clock.wall()).toISOString();
    const event = { id: ++this.#lastId, at, part, name, message: message.slice(0, MAX_TEXT) };
    if (this.#kept.push(event) > KEPT_EVENTS) this.#kept.shift();
    for (const listener of this.#listeners) listener(event);
  }

  /**
   * The events that are kept and came after another one, the oldest first. With an id that is yet to come, which an earlier run of this
   * process gave, all of them.
   */
  after(id: number): readonly InspectedEvent[] {
    return id > this.#lastId ? [...this.#kept] : this.#kept.filter((event) => event.id > id);
  }

  /** Returns a function that ends it. */
  follow(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** An event that happened on another member. Its time comes from that member's clock. */
export interface MemberEvent extends InspectedEvent {
  readonly member: NodeId;
}

/** How many events a member sends with its status: more than happen between two looks of the page. */
export const SHARED_EVENTS = 20;

/** The events that another member sent with its status. Older versions send none. */
export function readEvents(member: NodeId, events: unknown): readonly MemberEvent[] {
  if (!Array.isArray(events)) return [];
  return events.slice(-SHARED_EVENTS).flatMap((event) => {
    const { id, at, part, name, message } = Object(event) as InspectedEvent;
    const hasTexts = [at, part, name, message].every((text) => typeof text === 'string');
    const isEvent = hasTexts && typeof id === 'number' && !Number.isNaN(Date.parse(at));
    return isEvent ? [{ member, id, at, part, name, message }] : [];
  });
}
