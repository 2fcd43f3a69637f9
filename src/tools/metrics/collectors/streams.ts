import type { Entities, EntitiesStatus } from '../../../services/shards/entities/entities.ts';
import type { Shards, ShardsStatus } from '../../../services/shards/shards.ts';
import type { Consumer, ConsumerStatus } from '../../../services/stream/groups/consumer.ts';
import type { GroupStatus } from '../../../services/stream/groups/group.ts';
import { countStreams, isTrimmed, type StreamCounts } from '../../../services/stream/operate.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import { counter, gauge, type Metric, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';
import { countingMetrics, countInBackground, type CountingOptions } from './counting.ts';

/** The last counts of all streams; `null` if there is no recent count. */
export type StreamsReading = { readonly streams: readonly StreamCounts[]; readonly ageMs: number } | null;

const sum = (numbers: readonly number[]): number => numbers.reduce((total, value) => total + value, 0);

/**
 * Collects metrics of the streams and groups of a `Streams`. It counts in the background: at once, and then every
 * `everyMs`. While counting fails, the counts are omitted and `quorate_streams_up` is 0. All processes see the same
 * streams, so add this collector in only one or two processes.
 *
 * The only labels are `stream` and `group`: a stream has up to 4 series, and a group up to 7.
 *
 * @throws InvalidOptionError
 */
export function streamMetrics(
  streams: Pick<Streams, 'engine'>,
  options: CountingOptions = {},
): Collector<StreamsReading> {
  const { engine } = streams;
  const { name } = engine;
  const count = async (signal: AbortSignal) => ({ streams: await countStreams(engine, signal) });
  return collector<StreamsReading>(
    countInBackground({ functionName: 'streamMetrics', label: 'streams', engine: name, count }, options),
    [
      ...countingMetrics('streams'),
      streamGauge('bytes', 'The size of the records in the stream, if the engine knows it.', ({ bytes }) => bytes),
      streamGauge('max_bytes', 'The maxBytes of the stream, if it has one.', ({ maxBytes }) => maxBytes),
      streamGauge('records', 'Offsets that the stream retains.', ({ records }) => records),
      streamGauge('end', 'The sum of the end offsets of all partitions.', ({ bounds }) =>
        sum(bounds.map(({ end }) => end)),
      ),
      groupGauge('offset', 'The sum of the offsets of the group.', ({ partitions }) =>
        sum(partitions.map(({ offset }) => offset ?? 0)),
      ),
      groupGauge('lag', 'How many offsets the group is behind.', ({ lag }) => lag),
      groupGauge('dead', 'Dead letters of the group.', ({ dead }) => dead),
      groupGauge('members', 'Consumers in the group.', ({ members }) => members.length),
      groupGauge('paused', 'Whether the group is paused.', ({ isPaused }) => isPaused),
      groupGauge('trimmed', 'Whether records were removed before the group handled them.', isTrimmed),
      groupGauge(
        'stuck',
        'Partitions with a record that keeps failing. Absent if none.',
        ({ stuck }) => stuck?.length ?? null,
      ),
    ],
  );
}

function streamGauge(
  name: string,
  help: string,
  read: (stream: StreamCounts) => number | null,
): Metric<StreamsReading> {
  return gauge(`quorate_stream_${name}`, help, ['stream'], (reading: StreamsReading) =>
    (reading?.streams ?? []).map((stream): MetricRow => [stream.name, read(stream)]),
  );
}

function groupGauge(
  name: string,
  help: string,
  read: (group: GroupStatus) => number | boolean | null,
): Metric<StreamsReading> {
  return gauge(`quorate_stream_group_${name}`, help, ['stream', 'group'], (reading: StreamsReading) =>
    (reading?.streams ?? []).flatMap(({ groups }) =>
      groups.map((status): MetricRow => [status.stream, status.group, read(status)]),
    ),
  );
}

const OUTCOMES = ['handled', 'retried', 'dead'] as const;

/**
 * Collects metrics of a consumer from `quorate/stream`. Add the names of its stream and group as labels:
 * `metrics.add(consumerMetrics(consumer), { stream: 'orders', group: 'mail' })`.
 *
 * `quorate_consumer_stalled_seconds` reveals a stuck partition, even in a group whose other partitions move.
 */
export function consumerMetrics(consumer: Pick<Consumer, 'status'>): Collector<ConsumerStatus> {
  return collector(
    () => consumer.status(),
    [
      gauge('quorate_consumer_running', 'Handlers that have not returned.', ({ running }) => running),
      counter(
        'quorate_consumer_attempts_total',
        'Attempts that ended: handled, retried or dead.',
        ['outcome'],
        (status) => OUTCOMES.map((outcome): MetricRow => [outcome, status[outcome]]),
      ),
      gauge(
        'quorate_consumer_partitions',
        'Partitions that the consumer works on.',
        ({ partitions }) => partitions.length,
      ),
      gauge(
        'quorate_consumer_stalled_seconds',
        'The longest time that a partition has had records and made no progress.',
        ({ partitions }) => Math.max(0, ...partitions.map(({ stalledMs }) => stalledMs)) / 1000,
      ),
      gauge(
        'quorate_consumer_problems',
        'Problems that keep the consumer from working.',
        ({ problems }) => problems.length,
      ),
    ],
  );
}

/**
 * Collects metrics of the shards from `openShards`. Add their name as a label:
 * `metrics.add(shardMetrics(rooms), { shards: 'rooms' })`.
 */
export function shardMetrics(shards: Pick<Shards, 'status'>): Collector<ShardsStatus> {
  return collector(() => shards.status(), shardGauges('quorate_shards'));
}

function shardGauges(prefix: string): Metric<ShardsStatus>[] {
  return [
    gauge(`${prefix}_owned`, 'Shards of this process.', ({ owned }) => owned.length),
    gauge(`${prefix}_free`, 'Shards without an owner.', ({ owners }) => owners.filter((owner) => !owner).length),
    gauge(`${prefix}_members`, 'Processes that take shards.', ({ members }) => members.length),
  ];
}

/**
 * Collects metrics of the entities from `openEntities`, and of their shards. Add their name as a label:
 * `metrics.add(entityMetrics(rooms), { entities: 'rooms' })`. `appMetrics` includes the entities on the app's store.
 */
export function entityMetrics(entities: Pick<Entities, 'status'>): Collector<EntitiesStatus> {
  return collector(
    () => entities.status(),
    [
      gauge('quorate_entities_open', 'Entities that are open in this process.', ({ open }) => open),
      gauge('quorate_entities_queued', 'Calls that wait for their turn.', ({ queued }) => queued),
      gauge('quorate_entities_subscribers', 'Subscribers in this process.', ({ subscribers }) => subscribers),
      counter('quorate_entities_calls_total', 'Calls that ran in this process.', ({ calls }) => calls),
      counter('quorate_entities_published_total', 'Messages that entities published.', ({ published }) => published),
      counter('quorate_entities_opened_total', 'Entities that opened.', ({ opened }) => opened),
      counter(
        'quorate_entities_closed_total',
        'Entities that closed: idle, limit, moved, lost or failed.',
        ['reason'],
        ({ closed }) => Object.entries(closed),
      ),
      ...shardGauges('quorate_entities_shards').map((metric): Metric<EntitiesStatus> => ({
        ...metric,
        read: ({ shards }) => metric.read(shards),
      })),
    ],
  );
}
