/** The event log of the status page, which collects events from each inspected component ("part"). */
import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PartEvent } from './part.ts';

/** A {@link PartEvent} with where and when it happened. */
export interface InspectedEvent extends PartEvent {
  /** The sequence number of the event in this process. */
  readonly id: number;
  /** When the event happened, in ISO 8601. */
  readonly at: string;
  /** The name of the part. */
  readonly part: string;
}

/** How many recent events are retained for readers that connect later. */
export const MAX_RETAINED_EVENTS = 200;

/** The maximum length of an event's message, which may include an error message of any length. */
const MAX_MESSAGE_LENGTH = 500;

type Listener = (event: InspectedEvent) => void;

/** Retains the recent events of all parts, and delivers new events to subscribers. */
export class EventLog {
  readonly #clock: Clock;
  readonly #recent: InspectedEvent[] = [];
  readonly #listeners = new Set<Listener>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(part: string, { name, message }: PartEvent): void {
    const at = new Date(this.#clock.wall()).toISOString();
    const event = { id: ++this.#lastId, at, part, name, message: message.slice(0, MAX_MESSAGE_LENGTH) };
    if (this.#recent.push(event) > MAX_RETAINED_EVENTS) this.#recent.shift();
    for (const listener of this.#listeners) listener(event);
  }

  /**
   * Returns the retained events after `id`, oldest first. An id beyond the latest dates from before a restart, so all
   * events are returned.
   */
  after(id: number): readonly InspectedEvent[] {
    return id > this.#lastId ? [...this.#recent] : this.#recent.filter((event) => event.id > id);
  }

  /** Adds a listener, and returns a function that removes it. */
  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** An event that happened on another member. Its time comes from that member's clock. */
export interface MemberEvent extends InspectedEvent {
  readonly member: NodeId;
}

/** How many events a member sends with its status: more than normally occur between two polls by the page. */
export const SHARED_EVENTS = 20;

/** Validates the events that another member sent with its status. */
export function readEvents(member: NodeId, events: unknown): readonly MemberEvent[] {
  if (!Array.isArray(events)) return [];
  return events.slice(-SHARED_EVENTS).flatMap((event) => {
    const { id, at, part, name, message } = Object(event) as InspectedEvent;
    const hasStrings = [at, part, name, message].every((text) => typeof text === 'string');
    const isEvent = hasStrings && typeof id === 'number' && !Number.isNaN(Date.parse(at));
    return isEvent ? [{ member, id, at, part, name, message }] : [];
  });
}
