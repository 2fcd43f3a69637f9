import { element } from './dom.js';
import { renderCounts, formatTimestamp, renderMore, buttonFactory, renderTable } from './counts.js';
import { bytes, duration, round } from './words.js';

/** @typedef {import('../kinds/streams.js').StreamsView} StreamsView */
/** @typedef {import('../kinds/streams.js').GroupView} GroupView */

/**
 * Renders the status page's section for streams, with their consumer groups and their dead letters.
 *
 * @param {string} name
 * @param {{ status: StreamsView, commands?: object }} part
 */
export function renderStreams(name, { status, commands }) {
  const { streams, groups, moreStreams, moreGroups } = status;
  const button = buttonFactory(name, commands);
  return renderCounts(status, 'streams', streams.length, [
    renderTable(['stream', 'partitions', 'records', 'size', 'keeps'], streams.map(streamRow)),
    renderMore(moreStreams),
    groups.length > 0 &&
      renderTable(
        ['group', 'stream', 'consumers', 'lag', 'dead', ''],
        groups.map((group) => groupRow(group, button)),
      ),
    renderMore(moreGroups),
    groups.map(renderPartitions),
    groups.filter(({ deadLetters }) => deadLetters.length > 0).map(renderDeadLetters),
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
 * @param {import('./counts.js').ButtonFactory} button
 */
function groupRow({ group, stream, isPaused, isTrimmed, members, lag, dead }, button) {
  const states = [isPaused && 'paused', isTrimmed && 'trimmed'].filter(Boolean).join(', ');
  const buttons = [button(isPaused ? 'resume' : 'pause', { stream, group }), ' ', button('seek', { stream, group })];
  return [
    states === '' ? group : `${group} (${states})`,
    stream,
    ...[members.length, lag, dead].map(round),
    element('span', {}, ...buttons),
  ];
}

/** @param {GroupView} status */
function renderPartitions({ group, stream, members, partitions }) {
  const rows = partitions.map(({ partition, offset, end, lag, owner, isTrimmed }) => [
    isTrimmed ? `${partition} (trimmed)` : String(partition),
    offset === null ? '–' : round(offset),
    ...[end, lag].map(round),
    owner ?? '–',
  ]);
  return element(
    'details',
    {},
    element('summary', {}, `Where ${group} of ${stream} lags most`),
    element('p', {}, 'Consumers: ', element('bdi', {}, members.join(', ') || 'none')),
    renderTable(['partition', 'offset', 'end', 'lag', 'owner'], rows),
  );
}

/** @param {GroupView} status */
function renderDeadLetters({ group, stream, dead, deadLetters }) {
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
      element('p', {}, facts.join(', ')),
      [data, headers === '{}' ? '' : headers, error].map((text) => text !== '' && element('pre', {}, text)),
    );
  });
  const suffix = dead > letters.length ? `: the oldest ${letters.length} of ${round(dead)}` : '';
  return element('div', {}, element('h3', {}, `Dead in ${group} of ${stream}${suffix}`), letters);
}
