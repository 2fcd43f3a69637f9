import { element } from './dom.js';
import { renderCounts, formatTimestamp, renderMore, buttonFactory, renderTable, shortened } from './counts.js';
import { link, renderFacts, renderPage, renderText, renderTitle } from './details.js';
import { bytes, duration, round } from './words.js';

/** @typedef {import('../kinds/streams.js').StreamsView} StreamsView */
/** @typedef {import('../kinds/streams.js').GroupView} GroupView */
/** @typedef {import('./details.js').ViewContext} ViewContext */

/**
 * Renders the status page's section for streams, with their consumer groups and their dead letters.
 *
 * @param {string} name
 * @param {{ status: StreamsView, commands?: object }} part
 */
export function renderStreams(name, { status, commands }) {
  const { streams, groups, moreStreams, moreGroups } = status;
  const context = { route: { part: name }, button: buttonFactory(name, commands) };
  return renderCounts(status, 'streams', streams.length, [
    groups.map((group) => renderStuck(group, name)),
    renderTable(['stream', 'partitions', 'records', 'size', 'keeps'], streams.map(streamRow)),
    renderMore(moreStreams),
    groups.length > 0 &&
      renderTable(
        ['group', 'stream', 'consumers', 'lag', 'dead', '', ''],
        groups.map((group) => groupRow(group, context)),
      ),
    renderMore(moreGroups),
    groups.map(renderPartitions),
    groups.filter(({ deadLetters }) => deadLetters.length > 0).map((group) => renderDeadLetters(group, context)),
  ]);
}

/** @param {StreamsView['streams'][number]} stream */
function streamRow({ name, versioned, partitions, records, bytes: size, maxBytes, maxAgeMs }) {
  const limits = [maxBytes !== null && bytes(maxBytes), maxAgeMs !== null && duration(maxAgeMs)].filter(Boolean);
  return [
    versioned ? `${name} (versioned)` : name,
    ...[partitions, records].map(round),
    size === null ? '–' : bytes(size),
    limits.join(', ') || 'all',
  ];
}

/**
 * @param {GroupView} status
 * @param {string} part
 */
function renderStuck({ group, stream, stuck: [record] = [] }, part) {
  if (record === undefined) return null;
  const problem = `The group ${group} of ${stream} is stuck in partition ${record.partition}: ${record.error} `;
  return element('p', { class: 'stalled' }, problem, link({ part, view: 'group', stream, group }, 'Show the record'));
}

/**
 * @param {GroupView} status
 * @param {ViewContext} context
 */
function groupRow(status, { route, button }) {
  const { group, stream, isPaused, isTrimmed, stuck, members, lag, dead } = status;
  const states = [isPaused && 'paused', isTrimmed && 'trimmed', stuck && 'stuck'].filter(Boolean).join(', ');
  return [
    states === '' ? group : `${group} (${states})`,
    stream,
    round(members.length),
    round(lag),
    link({ ...route, view: 'dead-letters', stream, group }, round(dead)),
    link({ ...route, view: 'group', stream, group }, 'Details'),
    element('span', {}, groupButtons(status, button)),
  ];
}

/**
 * @param {Pick<GroupView, 'stream' | 'group' | 'isPaused'>} status
 * @param {ViewContext['button']} button
 */
function groupButtons({ stream, group, isPaused }, button) {
  return [button(isPaused ? 'resume' : 'pause', { stream, group }), ' ', button('seek', { stream, group })];
}

/** @param {GroupView} status */
function renderPartitions({ group, stream, members, partitions }) {
  return element(
    'details',
    {},
    element('summary', {}, `Partitions of ${group} of ${stream}, by lag`),
    element('p', {}, 'Consumers: ', element('bdi', {}, members.join(', ') || 'none')),
    renderPartitionTable(partitions),
  );
}

/** @param {GroupView['partitions']} partitions */
function renderPartitionTable(partitions) {
  const rows = partitions.map(({ partition, offset, end, lag, owner, isTrimmed }) => [
    isTrimmed ? `${partition} (trimmed)` : String(partition),
    offset === null ? '–' : round(offset),
    ...[end, lag].map(round),
    owner ?? '–',
  ]);
  return renderTable(['partition', 'offset', 'end', 'lag', 'owner'], rows);
}

/**
 * @param {GroupView} status
 * @param {ViewContext} context
 */
function renderDeadLetters({ group, stream, dead, deadLetters }, { route, button }) {
  const letters = deadLetters.map(({ id, key, partition, offset, attempts, deadAt, data, headers, error }) => {
    const facts = [
      `offset ${offset} of partition ${partition}`,
      `${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}`,
      `dead since ${formatTimestamp(deadAt)}`,
      ...(key === null ? [] : [`key ${key}`]),
    ];
    return element(
      'details',
      { class: 'dead' },
      element('summary', {}, element('bdi', {}, id), ': ', element('bdi', {}, error)),
      element(
        'p',
        {},
        link({ ...route, view: 'dead-letter', stream, group, id }, 'Details'),
        `: ${facts.join(', ')} `,
        button('replay-dead', { stream, group, id }, 'Replay'),
      ),
      [data, headers === '{}' ? '' : headers, error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const suffix = dead > letters.length ? `: the oldest ${letters.length} of ${round(dead)}` : '';
  const title = link({ ...route, view: 'dead-letters', stream, group }, `Dead in ${group} of ${stream}`);
  const replay = button('replay-dead', { stream, group }, 'Replay all');
  return element('div', {}, element('h3', {}, title, `${suffix} `, replay), letters);
}

/**
 * Renders one group, with the records that it is stuck on.
 *
 * @param {import('../views/streams.js').GroupDetails} status
 * @param {ViewContext} context
 */
export function renderGroup(status, { route, button }) {
  const { stream, group, isPaused, members, lag, dead, stuck } = status;
  const records = stuck.flatMap(({ id, key, partition, offset, attempts, since, error, data, headers, canSkip }) => {
    const position = { partition: String(partition), offset: String(offset) };
    return [
      renderTitle('Stuck on record', id, canSkip && button('skip', { stream, group, ...position })),
      renderFacts({
        Partition: position.partition,
        Offset: position.offset,
        Key: key,
        Attempts: round(attempts),
        'Failing since': formatTimestamp(since),
      }),
      renderText('Last error', error),
      renderText('Data', data),
      renderText('Headers', headers ?? ''),
    ];
  });
  return [
    renderTitle('Group', `${group} of ${stream}${isPaused ? ' (paused)' : ''}`, ...groupButtons(status, button)),
    renderFacts({
      Consumers: round(members.length),
      Lag: round(lag),
      'Dead letters': link({ ...route, view: 'dead-letters' }, round(dead)),
    }),
    ...records,
    renderMore(status.omittedStuck),
    element('h3', {}, 'Partitions'),
    renderPartitionTable(status.partitions),
  ];
}

/**
 * Renders a page of a group's dead letters.
 *
 * @param {import('../views/streams.js').DeadLetterPage} page
 * @param {ViewContext} context
 */
export function renderDeadLetterPage({ letters, next }, { route, button }) {
  const [stream, group] = [`${route['stream']}`, `${route['group']}`];
  const rows = letters.map(({ id, key, attempts, deadAt }) => [
    link({ ...route, view: 'dead-letter', id }, shortened(id)),
    shortened(key ?? ''),
    round(attempts),
    formatTimestamp(deadAt),

    button('replay-dead', { stream, group, id }, 'Replay'),
  ]);
  const errors = letters.map(({ error }) => error);
  const groupLink = link({ ...route, view: 'group', after: null }, `${group} of ${stream}`);
  return [
    renderTitle(
      'Dead letters in',
      groupLink,
      rows.length > 0 && button('replay-dead', { stream, group }, 'Replay all'),
    ),
    renderPage(
      route,
      rows.length > 0 && renderTable(['record', 'key', 'attempts', 'dead since', ''], rows, errors),
      next,
    ),
  ];
}

/**
 * Renders one dead letter.
 *
 * @param {import('../views/streams.js').DeadLetterDetails} letter
 * @param {ViewContext} context
 */
export function renderDeadLetter(
  { id, key, partition, offset, attempts, deadAt, error, data, headers },
  { route, button },
) {
  const [stream, group] = [`${route['stream']}`, `${route['group']}`];
  return [
    renderTitle('Dead letter', id, button('replay-dead', { stream, group, id }, 'Replay')),
    renderFacts({
      Group: link({ ...route, view: 'dead-letters', id: null }, `${group} of ${stream}`),
      Partition: String(partition),
      Offset: String(offset),
      Key: key,
      Attempts: round(attempts),
      'Dead since': formatTimestamp(deadAt),
    }),
    renderText('Error', error),
    renderText('Data', data),
    renderText('Headers', headers),
  ];
}
