/** @typedef {import('../events.js').InspectedEvent} InspectedEvent */
/** @typedef {import('../events.js').MemberEvent} MemberEvent */

/** How many events the page has. */
export const KEPT = 100;

/** Members that say the same within this time speak of one event, such as a new leader. */
const SAME_MS = 2000;

/** Those of other members, which stay when a member is gone. @type {MemberEvent[]} */
let heard = [];

const newestFirst = (/** @type {InspectedEvent} */ a, /** @type {InspectedEvent} */ b) =>
  Date.parse(b.at) - Date.parse(a.at) || b.id - a.id;

/** @param {readonly MemberEvent[]} events - of other members; some came before */
export function remember(events) {
  const all = new Map([...heard, ...events].map((event) => [`${event.member} ${event.id} ${event.at}`, event]));
  heard = [...all.values()].sort(newestFirst).slice(0, KEPT);
}

/**
 * The events of all members, the newest first, each with the members that reported it.
 *
 * @param {readonly InspectedEvent[]} own
 * @param {string} member - whose those are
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
