import { element, renderId } from './dom.js';
import {
  renderCounts,
  formatTimestamp,
  renderMore,
  buttonFactory,
  plural,
  renderDeadProblem,
  renderProblem,
  renderTable,
  shortened,
} from './counts.js';
import { link, renderFacts, renderPage, renderText, renderTitle } from './details.js';
import { bytes, duration, escapeId, round } from './words.js';

/** @typedef {import('../kinds/streams.ts').StreamsView} StreamsView */
/** @typedef {import('../kinds/streams.ts').GroupView} GroupView */
/** @typedef {import('./details.js').ViewContext} ViewContext */

/**
 * Renders the status page's section for streams, with their consumer groups.
 *
 * @param {string} name
 * @param {{ status: StreamsView, commands?: object }} part
 */
export function renderStreams(name, { status, commands }) {
  const { streams, groups, moreStreams, moreGroups } = status;
  const context = { route: { part: name }, button: buttonFactory(name, commands) };
  return renderCounts(status, 'streams', streams.length, [
    renderTable(['stream', 'partitions', 'records', 'size', 'keeps'], streams.map(streamRow)),
    renderMore(moreStreams),
    groups.length > 0 &&
      renderTable(
        ['group', 'stream', 'consumers', 'lag', 'dead', '', ''],
        groups.map((group) => groupRow(group, context)),
      ),
    renderMore(moreGroups),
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
 * Renders the stuck records and the dead letters of all groups.
 *
 * @param {StreamsView} status
 * @param {ViewContext} context
 */
export function renderStreamProblems({ groups }, context) {
  return groups.flatMap((status) => {
    const { group, stream, isTrimmed, stuck: [record] = [], deadLetters } = status;
    const subject = `The group ${group} of ${stream}`;
    const details = (/** @type {string} */ label) => link({ ...context.route, view: 'group', stream, group }, label);
    return [
      isTrimmed && renderProblem([`${subject} has lost records to retention. `, details('Show the group')]),
      record &&
        renderProblem(
          [
            `${subject} is stuck in partition ${record.partition}: `,
            element('bdi', {}, record.error),
            ' ',
            details('Show the record'),
          ],
          ...stuckButtons({ stream, group }, record, context.button),
        ),
      deadLetters.length > 0 && renderDeadLetters(status, context),
    ].filter(Boolean);
  });
}

/**
 * @param {{ stream: string, group: string }} names
 * @param {NonNullable<GroupView['stuck']>[number]} record
 * @param {ViewContext['button']} button
 */
function stuckButtons(names, { partition, offset, canSkip }, button) {
  const values = { ...names, partition: String(partition), offset: String(offset) };
  return [button('retry', values, 'Retry now'), canSkip && button('skip', values)];
}

/**
 * @param {import('../views/record-search.ts').RecordMatch} match
 * @param {ViewContext['button']} button
 * @returns {import('./details.js').Finding}
 */
export function describeRecordMatch(match, button) {
  const { stream = '', group = '' } = match.query;
  const plain = { noun: `record in ${group} of ${stream}`, isProblem: false, error: '', stack: '', buttons: [] };
  if ('consumed' in match)
    return { ...plain, state: 'consumed', facts: ['the group has moved past it, and it is not a dead letter'] };
  if ('pending' in match) {
    const { id, behind } = match.pending;
    const named = { ...plain, ...(id !== undefined && { id }) };
    if (behind === null) return { ...named, state: 'pending', facts: ['the group has not moved past it yet'] };
    const fact = `its partition is stuck on ${escapeId(behind)}, so it may be waiting, failing or already handled`;
    return { ...named, state: 'behind a stuck record', isProblem: true, facts: [fact] };
  }
  const { id, attempts, error, stack } = 'stuck' in match ? match.stuck : match.letter;
  const common = { ...plain, id, isProblem: true, error, stack };
  if ('stuck' in match) {
    const facts = [plural(attempts, 'attempt'), `failing since ${formatTimestamp(match.stuck.since)}`];
    return { ...common, state: 'stuck', facts, buttons: stuckButtons({ stream, group }, match.stuck, button) };
  }
  const facts = [plural(attempts, 'attempt'), `dead since ${formatTimestamp(match.letter.deadAt)}`];
  return { ...common, state: 'dead letter', facts, buttons: [button('replay-dead', { stream, group, id }, 'Replay')] };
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
      plural(attempts, 'attempt'),
      `dead since ${formatTimestamp(deadAt)}`,
    ];
    return element(
      'details',
      { class: 'dead' },
      element('summary', {}, renderId(key ?? id), ': ', element('bdi', {}, error)),
      element(
        'p',
        {},
        link({ ...route, view: 'dead-letter', stream, group, id }, 'Details'),
        `: ${facts.join(', ')}`,
        key !== null && [', id ', renderId(id)],
        ' ',
        button('replay-dead', { stream, group, id }, 'Replay'),
      ),
      [data, headers === '{}' ? '' : headers, error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const count = link({ ...route, view: 'dead-letters', stream, group }, plural(dead, 'dead letter'));
  const replay = button('replay-dead', { stream, group }, 'Replay all');
  return renderDeadProblem([`The group ${group} of ${stream} has `, count, '.'], letters, replay);
}

/**
 * Renders one group, with the records that it is stuck on. A route with `partition` and `offset` selects one record.
 *
 * @param {import('../views/streams.ts').GroupDetails} status
 * @param {ViewContext} context
 */
export function renderGroup(status, { route, button }) {
  const { stream, group, isPaused, members, lag, dead, stuck } = status;
  const whole = { ...route, partition: null, offset: null };
  const records = stuck.flatMap((record) => {
    const { id, key, partition, offset, attempts, since, error, stack, data, headers } = record;
    return [
      renderTitle('Stuck on record', id, ...stuckButtons({ stream, group }, record, button)),
      renderFacts({
        Partition: String(partition),
        Offset: String(offset),
        Key: key !== null && link({ view: 'find', id: key }, renderId(key)),
        Attempts: round(attempts),
        'Failing since': formatTimestamp(since),
      }),
      renderText('Last error', error),
      renderText('Data', data),
      renderText('Headers', headers ?? ''),
      renderText('Stack trace', stack),
    ];
  });
  return [
    renderTitle('Group', `${group} of ${stream}${isPaused ? ' (paused)' : ''}`, ...groupButtons(status, button)),
    renderFacts({
      Consumers: element('bdi', {}, members.join(', ') || 'none'),
      Lag: round(lag),
      'Dead letters': link({ ...whole, view: 'dead-letters' }, round(dead)),
    }),
    ...records,
    route['offset']
      ? element(
          'p',
          {},
          stuck.length === 0 &&
            `The group reports no error for offset ${route['offset']} of partition ${route['partition']}. `,
          status.omittedStuck > 0 && link(whole, `Show ${plural(status.omittedStuck, 'other stuck record')}`),
        )
      : renderMore(status.omittedStuck),
    element('h3', {}, 'Partitions'),
    renderPartitionTable(status.partitions),
  ];
}

/**
 * Renders a page of a group's dead letters.
 *
 * @param {import('../views/streams.ts').DeadLetterPage} page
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
 * @param {import('../views/streams.ts').DeadLetterDetails} letter
 * @param {ViewContext} context
 */
export function renderDeadLetter(
  { id, key, partition, offset, attempts, deadAt, error, stack, data, headers },
  { route, button },
) {
  const [stream, group] = [`${route['stream']}`, `${route['group']}`];
  return [
    renderTitle('Dead letter', id, button('replay-dead', { stream, group, id }, 'Replay')),
    renderFacts({
      Group: link({ ...route, view: 'dead-letters', id: null }, `${group} of ${stream}`),
      Partition: String(partition),
      Offset: String(offset),
      Key: key !== null && link({ view: 'find', id: key }, renderId(key)),
      Attempts: round(attempts),
      'Dead since': formatTimestamp(deadAt),
    }),
    renderText('Error', error),
    renderText('Data', data),
    renderText('Headers', headers),
    renderText('Stack trace', stack),
  ];
}
