/**
 * The entry script of the status page. It polls the server, streams its events, and renders each cluster and each other
 * component ("part"). The headline shows the worst verdict, which is a health level with a short summary.
 */
import { renderMembers, renderQuotas, renderStore, renderVoters } from './cluster.js';
import { element, show } from './dom.js';
import { mergeEvents, MAX_EVENTS, addPeerEvents } from './events.js';
import { problemsOf, renderProblems } from './problems.js';
import { installSearch, renderSearchField } from './search.js';
import { streamEvents, fetchJson, hasCode, hasToken, ServerError, setToken, takeTokenFromUrl } from './source.js';
import { commandMenuButton, installCommandDialog } from './steer.js';
import { headingOf, knownKindOf, renderStatus } from './values.js';
import { loadView, searchTerm, viewName } from './views.js';
import { capitalize, formatDateTime, formatTime } from './words.js';

/** @typedef {import('../cluster.ts').ClusterView} ClusterView */
/** @typedef {import('../events.ts').InspectedEvent} InspectedEvent */
/** @typedef {{ member: string | null, parts: Record<string, any> }} Status */

/** The poll interval for the figures. Events arrive separately, over a stream. */
const REFRESH_MS = 2000;

/** Polling puts load on the members, so the page slows down after this many healthy polls with no event in between. */
const IDLE_AFTER_POLLS = 30;
const IDLE_REFRESH_MS = 5000;

/** Events arrive in bursts, so the poll that they cause waits this long. */
const DEBOUNCE_MS = 100;

/** How many events are shown until the user expands the list. */
const VISIBLE_EVENTS = 8;
const VISIBLE_EVENTS_OF_PARTS = 3;

const levels = /** @type {const} */ (['well', 'warning', 'down']);

/** @type {InspectedEvent[]} */
const events = [];
/**
 * The latest response from the server, and when the content on the screen was read.
 *
 * @type {{ clusters: ClusterView[], status: Status, at: number } | null}
 */
let last = null;
/** Ends the pause after the current poll. */
let pollSoon = () => {};
let idlePolls = 0;
/** Aborts when the page is hidden, or asks for a token. */
let visible = new AbortController();

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Polls one request after another, so that an old answer never replaces a newer one. @param {AbortSignal} signal */
async function poll(signal) {
  while (!signal.aborted) {
    const woken = new Promise((resolve) => (pollSoon = () => resolve(null)));
    const startedAt = performance.now();
    await refresh(signal);
    idlePolls = document.body.dataset['level'] === 'well' ? idlePolls + 1 : 0;
    // A slow view, such as a search through many jobs, is read less often.
    const busyMs = Math.min(2 * (performance.now() - startedAt), IDLE_REFRESH_MS);
    const pauseMs = idlePolls > IDLE_AFTER_POLLS ? IDLE_REFRESH_MS : Math.max(REFRESH_MS, busyMs);
    await Promise.race([sleep(pauseMs), woken.then(() => sleep(DEBOUNCE_MS))]);
  }
}

/** Reads and shows everything on the screen. @param {AbortSignal} signal */
async function refresh(signal) {
  try {
    const { clusters, status } = await fetchJson('overview');
    if (signal.aborted) return;
    const at = Date.now();
    last = { clusters, status, at: last?.at ?? at };
    addPeerEvents(last.clusters.flatMap(({ events = [] }) => events));
    renderHeadline(last);
    const content = viewName === '' ? renderOverview(status, clusters) : await loadView(status.parts);
    if (signal.aborted) return;
    last.at = at;
    show(byId('fresh'), formatTime(at));
    show(byId('content'), content);
  } catch (error) {
    if (signal.aborted) return;
    if (hasCode(error, 'unauthorized')) askForToken();
    else renderUnreachable(error);
  }
}

/** @param {{ clusters: readonly ClusterView[], status: Status }} seen */
function renderHeadline({ clusters, status }) {
  show(byId('where'), 'As seen by ', element('b', {}, status.member ?? location.host));
  const verdicts = verdictsOf({ clusters, status });
  const [worst, ...rest] = verdicts.sort((a, b) => levels.indexOf(b.level) - levels.indexOf(a.level));
  const more = rest.filter(({ level }) => level !== 'well' || worst?.level === 'well').map(({ verdict }) => verdict);
  announce(
    worst?.level ?? 'well',
    worst?.verdict ?? 'This process answers.',
    more.join(' '),
    viewName === '' && renderProblemLinks(status),
  );
  show(byId('find'), renderSearchField(status.parts, searchTerm));
}

/**
 * Problems come first. The events explain a cluster's state, so they follow it; without a cluster they come last.
 *
 * @param {Status} status
 * @param {readonly ClusterView[]} clusters
 */
function renderOverview(status, clusters) {
  const [problems, others] = [renderProblems(status.parts), renderOtherParts(status, clusters)];
  if (clusters.length === 0) return [problems, ...others, eventList(VISIBLE_EVENTS_OF_PARTS)];
  const isWell = clusters.every(({ level }) => level === 'well');
  const cluster = [
    ...clusters.map(renderCluster),
    eventList(problems && isWell ? VISIBLE_EVENTS_OF_PARTS : VISIBLE_EVENTS),
  ];
  return [problems, ...cluster, ...others];
}

/**
 * Returns the verdicts of all clusters and other parts. If there is a cluster, the other parts contribute only their
 * problems.
 *
 * @param {{ clusters: readonly ClusterView[], status: Status }} seen
 * @returns {import('../part.ts').Verdict[]}
 */
function verdictsOf({ clusters, status }) {
  const [first, second] = clusters;
  const clusterVerdicts = second
    ? clusters.map((cluster) => ({ ...cluster, verdict: `${cluster.part}: ${cluster.verdict}` }))
    : clusters;
  const partVerdicts = Object.entries(status.parts).flatMap(([name, { verdict, error }]) =>
    error ? { level: 'warning', verdict: `The status of ${name} cannot be read.` } : (verdict ?? []),
  );
  return [...clusterVerdicts, ...partVerdicts.filter(({ level }) => !first || level !== 'well')];
}

/**
 * Updates the headline, the page's only live region for screen readers.
 *
 * @param {string} level
 * @param {string} headline
 * @param {string} [more]
 * @param {import('./dom.js').Child} [links]
 */
function announce(level, headline, more, links) {
  document.body.dataset['level'] = level;
  document.title = `${{ warning: '! ', down: '!! ' }[level] ?? ''}${headline}`;
  // The word joiner prevents line breaks inside an id.
  const heading = element('h1', {}, headline.replace(/-(?=\S)/g, '-\u2060'));
  show(byId('verdict'), heading, more && element('p', {}, more), links);
}

/** Links to the sections that explain the headline, unless the list of problems does. @param {Status} status */
function renderProblemLinks({ parts }) {
  const links = Object.entries(parts)
    .filter(([name, part]) => part.verdict && part.verdict.level !== 'well' && problemsOf(name, part).length === 0)
    .map(([name, part]) => element('a', { href: `#part-${name}` }, `${headingOf(name, part, parts)} ↓`));
  return links.length > 0 && element('nav', { 'aria-label': 'Problems' }, links);
}

/** @param {ClusterView} cluster */
function renderCluster(cluster) {
  return element(
    'section',
    { class: 'cluster', 'aria-label': cluster.part },
    renderVoters(cluster),
    renderStore(cluster),
    renderQuotas(cluster),
    renderMembers(cluster),
  );
}

/** Whether an event needs its part's name: always, unless the part is the only cluster. @param {string} part */
function needsPartName(part) {
  const clusters = last?.clusters ?? [];
  return clusters.length !== 1 || clusters[0]?.part !== part;
}

/** @param {number} visibleCount */
function eventList(visibleCount) {
  const lines = mergeEvents(events, last?.status.member ?? '');
  if (lines.length === 0) return null;
  const item = (/** @type {(typeof lines)[number]} */ { at, message, part, members }) => {
    const where = [needsPartName(part) && part, members[0] && `on ${members.join(', ')}`].filter(Boolean).join(' ');
    return element(
      'li',
      {},
      element('time', { datetime: at }, formatDateTime(at)),
      element('span', {}, message),
      where !== '' && element('small', {}, where),
    );
  };
  const older = lines.slice(visibleCount);
  return element(
    'section',
    { class: 'events' },
    element('h2', {}, 'Last events'),
    element('ol', {}, lines.slice(0, visibleCount).map(item)),
    older.length > 0 &&
      element(
        'details',
        {},
        element('summary', {}, `${older.length} earlier ones`),
        element('ol', {}, older.map(item)),
      ),
  );
}

/**
 * Renders the parts that are not shown as a cluster.
 *
 * @param {Status} status
 * @param {readonly ClusterView[]} clusters
 */
function renderOtherParts({ parts }, clusters) {
  const isShown = (/** @type {string} */ name, /** @type {{ kind: string, status: unknown }} */ { kind, status }) => {
    if (clusters.length > 0 && ['process', 'disks'].includes(kind)) return false; // already shown in the member rows
    const isEmpty = Array.isArray(status) && status.length === 0;
    return !isEmpty && !clusters.some(({ part }) => part === name);
  };
  const hasWork = Object.values(parts).some(knownKindOf);
  return Object.entries(parts)
    .filter(([name, part]) => isShown(name, part))
    .map(([name, part]) => {
      const content = part.error ? element('p', { class: 'error' }, part.error.message) : renderStatus(name, part);
      const head = element('h2', {}, headingOf(name, part, parts), ' ', commandMenuButton(name, { [name]: part }, ''));
      const isMinor = hasWork && part.kind === 'process' && !part.error;
      const body = isMinor
        ? element('details', {}, element('summary', {}, 'Version, memory and CPU time'), content)
        : content;
      const hasWideTable = [...content.querySelectorAll('tr')].some((row) => row.children.length > 4);
      return element('section', { id: `part-${name}`, class: hasWideTable ? 'wide-part' : null }, head, body);
    });
}

/** Warns that the server is unreachable and that the data shown is stale. @param {unknown} error */
function renderUnreachable(error) {
  const server = last?.status.member ?? 'This server';
  const more = last === null ? '' : `What you see is from ${formatTime(last.at)}. See the page of another member.`;
  if (error instanceof ServerError)
    announce('away', `${server} answers with an error.`, `${capitalize(error.message)}. ${more}`);
  else announce('away', `${server} does not answer.`, more);
}

function askForToken() {
  visible.abort();
  last = null;
  /** @type {HTMLDialogElement} */ (byId('steer')).close();
  for (const id of ['where', 'fresh', 'find']) byId(id).replaceChildren();
  const input = element('input', { type: 'password', name: 'token', autocomplete: 'current-password', required: true });
  const form = element(
    'form',
    { class: 'token' },
    element('label', {}, element('span', {}, 'Token'), input),
    element('button', {}, 'Open'),
  );
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    setToken(input.value);
    signIn();
  });
  if (hasToken()) announce('warning', 'That token was refused.', 'Enter it again, without quotes around it.');
  else announce('away', 'This page needs a token.');
  byId('content').replaceChildren(form);
  input.focus();
}

function signIn() {
  for (const id of ['verdict', 'content']) byId(id).replaceChildren();
  start();
}

/**
 * Starts polling and streaming events. Both stop when the page is hidden, because browsers limit connections per
 * server.
 */
function start() {
  visible.abort();
  visible = new AbortController();
  idlePolls = 0;
  void poll(visible.signal);
  const onEvent = (/** @type {InspectedEvent} */ event) => {
    events.unshift(event);
    events.length = Math.min(events.length, MAX_EVENTS);
    if (event.name === 'snapshot') return; // frequent under load, and not worth an early refresh
    idlePolls = 0;
    pollSoon();
  };
  void streamEvents(onEvent, visible.signal, events[0]?.id ?? 0);
}

takeTokenFromUrl();
installCommandDialog();
installSearch(/** @type {HTMLFormElement} */ (byId('find')));
document.body.classList.toggle('has-view', viewName !== '');
byId('steer').addEventListener('close', () => pollSoon());
addEventListener('hashchange', () => takeTokenFromUrl() && signIn());
document.addEventListener('visibilitychange', () => {
  if (document.visibilityState === 'visible') return start();
  visible.abort();
});
start();
