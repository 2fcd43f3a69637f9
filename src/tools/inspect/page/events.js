/**
 * Merges the events of all cluster members into one list for the status page.
 *
 * @typedef {import('../events.ts').InspectedEvent} InspectedEvent
 */
/** @typedef {import('../events.ts').MemberEvent} MemberEvent */

/** The maximum number of events that the page keeps. */
export const MAX_EVENTS = 100;

/** Identical messages from several members within this window are merged into one event, such as a leader change. */
const MERGE_WINDOW_MS = 2000;

/** Events from other members, kept even after the member goes down. @type {MemberEvent[]} */
let peerEvents = [];

const newestFirst = (/** @type {InspectedEvent} */ a, /** @type {InspectedEvent} */ b) =>
  Date.parse(b.at) - Date.parse(a.at) || b.id - a.id;

/** @param {readonly MemberEvent[]} events - events from other members, which may repeat earlier ones */
export function addPeerEvents(events) {
  const all = new Map([...peerEvents, ...events].map((event) => [`${event.member} ${event.id} ${event.at}`, event]));
  peerEvents = [...all.values()].sort(newestFirst).slice(0, MAX_EVENTS);
}

/**
 * Merges the events of all members, newest first, each with the members that reported it.
 *
 * @param {readonly InspectedEvent[]} localEvents
 * @param {string} member - the id of the local member
 */
export function mergeEvents(localEvents, member) {
  /** @type {(InspectedEvent & { members: string[] })[]} */
  const lines = [];
  for (const event of [...localEvents.map((local) => ({ ...local, member })), ...peerEvents].sort(newestFirst)) {
    const duplicate = lines.findLast(({ part, message }) => part === event.part && message === event.message);
    const isNear = duplicate !== undefined && Date.parse(duplicate.at) - Date.parse(event.at) <= MERGE_WINDOW_MS;
    if (isNear && !duplicate.members.includes(event.member))
      duplicate.members = [...duplicate.members, event.member].sort();
    else lines.push({ ...event, members: [event.member] });
  }
  return lines.slice(0, MAX_EVENTS);
}
