import { element } from './dom.js';
import { steerButton } from './steer.js';
import { bytes, duration, round } from './words.js';

/** @typedef {import('../cluster.js').ClusterView} ClusterView */
/** @typedef {import('../cluster.js').MemberView} MemberView */

const roles = { leader: 'leads', follower: 'follows', learner: 'learns' };
const states = { behind: 'Catching up', away: 'Away' };
const columns = ['Member', 'State', 'Behind', 'Waiting writes', 'Disk', 'Memory', 'Running for', ''];

/**
 * Who leads, and how many members are needed: one dot for each voter.
 *
 * @param {ClusterView} cluster
 */
export function votersOf({ members, leader, mayFail }) {
  const voters = members.filter(({ role }) => role !== 'learner');
  const well = voters.filter(({ state }) => state === 'well').length;
  const needed = Math.floor(voters.length / 2) + 1;
  const dots = voters.map((_, at) => (at >= well ? 'away' : at < needed ? 'needed' : 'spare'));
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
 * The members, one in each row.
 *
 * @param {ClusterView} cluster
 */
export function membersOf(cluster) {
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
  const { id, role, state, problem, address } = member;
  const parts = /** @type {Record<string, any>} */ (member.parts ?? {});
  const { queues = {}, limits = {} } = parts[part]?.status ?? {};
  const statusOf = (/** @type {string} */ kind) => Object.values(parts).find((one) => one.kind === kind)?.status;
  const { memoryBytes, uptimeSeconds } = statusOf('process') ?? {};
  const [disk] = statusOf('disks') ?? [];
  const cells = [
    element('th', { scope: 'row', role: 'rowheader' }, element('b', {}, id), ' ', element('small', {}, address)),
    stateCell(
      state === 'well' ? (leader === null ? 'Waits for a leader' : `Well, ${roles[role]}`) : states[state],
      problem,
    ),
    cell('Behind', lagOf(member)),
    cell('Waiting writes', bar(queues.uncommittedBytes ?? queues.openBytes, limits.proposedBytes, 'waiting writes')),
    cell('Disk', disk && bar(disk.bytes - disk.freeBytes, disk.bytes, 'of the disk is full')),
    cell('Memory', memoryBytes && bytes(memoryBytes)),
    cell('Running for', uptimeSeconds && duration(uptimeSeconds * 1000)),
    element(
      'td',
      { role: 'cell', class: 'steer' },
      steerButton(id, { [part]: parts[part] }, `members/${encodeURIComponent(id)}/`),
    ),
  ];
  return element('tr', { role: 'row', 'data-state': state, 'data-member': id }, cells);
}

/**
 * @param {string} does
 * @param {MemberView['problem']} problem
 */
function stateCell(does, problem) {
  const why = problem && element('small', {}, `${problem.message}. To do: ${problem.remedy}.`);
  return element('td', { role: 'cell', class: 'state', 'data-label': 'State' }, element('span', {}, does), why);
}

/** @param {MemberView} member */
function lagOf({ lag, role, state }) {
  if (role === 'leader' || lag === null) return null;
  if (lag === 0) return state === 'away' ? null : 'up to date';
  return `${round(lag)} ${lag === 1 ? 'entry' : 'entries'}`;
}

/**
 * A cell; one without a value is left out where the columns are below each other.
 *
 * @param {string} label
 * @param {import('./dom.js').Child | 0} value
 */
function cell(label, value) {
  return element('td', { role: 'cell', 'data-label': label, class: value ? null : 'none' }, value || '–');
}

/**
 * How full something is, as a bar up to its limit.
 *
 * @param {number | undefined} value
 * @param {number | undefined} limit
 * @param {string} label
 */
function bar(value, limit, label) {
  if (value === undefined || limit === undefined) return null;
  const text = `${bytes(value)} of ${bytes(limit)}`;
  const meter = element('meter', {
    value,
    max: limit,
    low: limit * 0.8,
    high: limit * 0.9,
    optimum: 0,
    'aria-label': label,
  });
  return element('span', { class: 'bar', title: text }, meter, element('small', {}, text));
}
