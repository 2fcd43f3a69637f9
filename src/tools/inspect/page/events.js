/** @typedef {import('../events.js').InspectedEvent} InspectedEvent */
/** @typedef {import('../events.js').MemberEvent} MemberEvent */

/** The maximum number of events that the page keeps. */
export const KEPT = 100;

/** Identical messages from several members within this window are merged into one event, such as a leader change. */
const SAME_MS = 2000;

/** Events from other members, kept even after the member goes down. @type {MemberEvent[]} */
let heard = [];

const newestFirst = (/** @type {InspectedEvent} */ a, /** @type {InspectedEvent} */ b) =>
  Date.parse(b.at) - Date.parse(a.at) || b.id - a.id;

/** @param {readonly MemberEvent[]} events - events from other members, which may repeat earlier ones */
export function remember(events) {
  const all = new Map([...heard, ...events].map((event) => [`${event.member} ${event.id} ${event.at}`, event]));
  heard = [...all.values()].sort(newestFirst).slice(0, KEPT);
}

/**
 * Merges the events of all members, newest first, each with the members that reported it.
 *
 * @param {readonly InspectedEvent[]} own
 * @param {string} member - the id of the local member
 */
export function joined(own, member) {
  /** @type {(InspectedEvent & { members: string[] })[]} */
  const lines = [];
  for (const event of [...own.map((one) => ({ ...one, member })), ...heard].sort(newestFirst)) {
    const same = lines.findLast(({ part, message }) => part === event.part && message === event.message);
    const isNear = same !== undefined && Date.parse(same.at) - Date.parse(event.at) <= SAME_MS;
    if (isNear && !same.members.includes(event.member)) same.members = [...same.members, event.member].sort();
    else lines.push({ ...event, members: [event.member] });
  }
  return lines.slice(0, KEPT);
}
