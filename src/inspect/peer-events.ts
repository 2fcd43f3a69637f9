import type { NodeId } from '../core/index.js';
import type { InspectedEvent } from './events.js';

/** An event of another member, with the time of its clock. */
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
