/**
 * Renders a cluster on the status page: its voters, quotas and member table. A member's state is `well` (healthy),
 * `behind` or `away` (unavailable), and its `parts` hold the status of each of its components.
 */
import { element } from './dom.js';
import { commandMenuButton } from './steer.js';
import { bytes, duration, formatDateTime, round } from './words.js';

/** @typedef {import('../cluster.ts').ClusterView} ClusterView */
/** @typedef {import('../cluster.ts').MemberView} MemberView */

const roles = { leader: 'leads', follower: 'follows', learner: 'learns' };
const states = { behind: 'Catching up', away: 'Away' };
const columns = ['Member', 'State', 'Version', 'Behind', 'Waiting writes', 'Disk', 'Heap', ''];

/** The versions that each member last reported. @type {Map<string, readonly string[]>} */
const versions = new Map();

/**
 * Renders the leader and the quorum size, with one dot per voter.
 *
 * @param {ClusterView} cluster
 */
export function renderVoters({ members, leader, mayFail }) {
  if (members.length === 0 || members.some(({ isUnknown }) => isUnknown)) return null;
  const voters = members.filter(({ role }) => role !== 'learner');
  const healthy = voters.filter(({ state }) => state === 'well').length;
  const needed = Math.floor(voters.length / 2) + 1;
  const dots = voters.map((_, index) => (index >= healthy ? 'away' : index < needed ? 'needed' : 'spare'));
  const parts = [
    leader === null ? 'No member leads' : `${leader} leads`,
    `${needed} of ${voters.length} must be up`,
    mayFail > 0 && `${mayFail} to spare`,
  ];
  return element(
    'p',
    { class: 'voters' },
    element(
      'span',
      { class: 'dots', 'aria-hidden': 'true' },
      dots.map((dot) => element('i', { class: dot })),
    ),
    parts.filter((part) => part !== false).join(' · '),
  );
}

/**
 * Renders the store's size against its limit.
 *
 * @param {ClusterView} cluster
 */
export function renderStore({ store }) {
  if (store === undefined) return null;
  const { keys, bytes: size, maxBytes } = store;
  const used = maxBytes === null ? bytes(size) : `${bytes(size)} of ${bytes(maxBytes)}`;
  return element(
    'p',
    { class: 'store' },
    maxBytes !== null && meter(size, maxBytes, 'of the store is full'),
    `The store holds ${used} in ${round(keys)} ${keys === 1 ? 'key' : 'keys'}`,
  );
}

/**
 * Renders the leader's quotas that are in use, except heap and disk, which are in the member rows.
 *
 * @param {ClusterView} cluster
 */
export function renderQuotas({ part, members, leader, store }) {
  const parts = /** @type {Record<string, any>} */ (members.find(({ id }) => id === leader)?.parts ?? {});
  /** @type {readonly import('../../../replication/state/capacity.ts').Capacity[]} */
  const capacity = parts[part]?.status?.capacity ?? [];
  const shownElsewhere = ['heap', 'disk', store && 'store'];
  return capacity
    .filter(({ resource, used }) => used > 0 && !shownElsewhere.includes(resource))
    .map(({ resource, unit, used, limit }) => {
      const amount = unit === 'bytes' ? bytes : round;
      const text = `${resource}: ${amount(used)} of ${amount(limit)}`;
      return element('p', { class: 'store' }, meter(used, limit, `of the quota for ${resource} is used`), text);
    });
}

/**
 * Renders the table of members.
 *
 * @param {ClusterView} cluster
 */
export function renderMembers(cluster) {
  const head = columns.map((name) => element('th', { scope: 'col', role: 'columnheader' }, name));
  return element(
    'table',
    { class: 'members', role: 'table', 'aria-label': `Members of ${cluster.part}` },
    element('thead', { role: 'rowgroup' }, element('tr', { role: 'row' }, head)),
    element(
      'tbody',
      { role: 'rowgroup' },
      cluster.members.map((member) => memberRow(cluster, member)),
    ),
  );
}

/**
 * @param {ClusterView} cluster
 * @param {MemberView} member
 */
function memberRow({ part, leader }, member) {
  const { id, state, isUnknown, address } = member;
  const parts = /** @type {Record<string, any>} */ (member.parts ?? {});
  const { queues = {}, limits = {} } = parts[part]?.status ?? {};
  const statusOf = (/** @type {string} */ kind) =>
    Object.values(parts).find((candidate) => candidate.kind === kind)?.status;
  const { heapBytes, heapLimitBytes, uptimeSeconds, programVersion } = statusOf('process') ?? {};
  const [disk] = statusOf('disks') ?? [];
  const cells = [
    element('th', { scope: 'row', role: 'rowheader' }, element('b', {}, id), ' ', element('small', {}, address)),
    stateCell(member, leader, uptimeSeconds),
    cell('Version', renderVersion(member, programVersion)),
    cell('Behind', lagOf(member)),
    cell('Waiting writes', bar(queues.uncommittedBytes ?? queues.openBytes, limits.proposedBytes, 'waiting writes')),
    cell('Disk', disk && bar(disk.bytes - disk.freeBytes, disk.bytes, 'of the disk is full')),
    cell('Heap', bar(heapBytes, heapLimitBytes, 'of the heap is full') ?? (heapBytes && bytes(heapBytes))),
    element(
      'td',
      { role: 'cell', class: 'steer' },
      commandMenuButton(id, { [part]: parts[part] }, `members/${encodeURIComponent(id)}/`),
    ),
  ];
  const rowState = isUnknown ? 'unknown' : state === 'well' && leader === null ? 'waiting' : state;
  return element('tr', { role: 'row', 'data-state': rowState, 'data-member': id }, cells);
}

/**
 * @param {MemberView} member
 * @param {string | null} leader
 * @param {number | undefined} uptimeSeconds
 */
function stateCell({ state, role, problem, awaySince, isUnknown }, leader, uptimeSeconds) {
  const stateLabel =
    state === 'well' ? (leader === null ? 'Waits for a leader' : `Well, ${roles[role]}`) : states[state];
  const since = awaySince && element('time', { datetime: awaySince }, ` since ${formatDateTime(awaySince)}`);
  const running = state !== 'away' && uptimeSeconds ? `running for ${duration(uptimeSeconds * 1000)}` : null;
  const problemText = problem && element('small', {}, `${problem.message}. To do: ${problem.remedy}.`);
  return element(
    'td',
    { role: 'cell', class: 'state', 'data-label': 'State' },
    element('span', {}, isUnknown ? 'Not known' : stateLabel),
    since,
    running && element('small', {}, running),
    problemText,
  );
}

/**
 * Renders the library version and, under a supervisor, the program version. An unreachable member shows its last known
 * versions.
 *
 * @param {MemberView} member
 * @param {string | undefined} program
 */
function renderVersion({ id, parts, version }, program) {
  if (parts !== null && version !== undefined)
    versions.set(id, program === undefined ? [version] : [program, `quorate ${version}`]);
  const [first, second] = versions.get(id) ?? [];
  return first && element('span', { class: 'version' }, first, second && element('small', {}, second));
}

/** @param {MemberView} member */
function lagOf({ lag, role, state }) {
  if (role === 'leader' || lag === null) return null;
  if (lag === 0) return state === 'away' ? null : 'up to date';
  return `${round(lag)} ${lag === 1 ? 'entry' : 'entries'}`;
}

/**
 * Renders a table cell. Empty cells are hidden on narrow screens, where the columns are stacked.
 *
 * @param {string} label
 * @param {import('./dom.js').Child | 0} value
 */
function cell(label, value) {
  return element('td', { role: 'cell', 'data-label': label, class: value ? null : 'none' }, value || '–');
}

/**
 * Renders a bar of the bytes used against their limit.
 *
 * @param {number | undefined} value
 * @param {number | undefined} limit
 * @param {string} label
 */
function bar(value, limit, label) {
  if (value === undefined || limit === undefined) return null;
  const text = `${bytes(value)} of ${bytes(limit)}`;
  return element('span', { class: 'bar', title: text }, meter(value, limit, label), element('small', {}, text));
}

/**
 * @param {number} value
 * @param {number} max
 * @param {string} label
 */
function meter(value, max, label) {
  return element('meter', { value, max, low: max * 0.8, high: max * 0.9, optimum: 0, 'aria-label': label });
}
