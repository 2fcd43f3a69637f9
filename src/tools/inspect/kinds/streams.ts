/**
 * Status page support for streams, consumer groups, consumers, shards and entities: their status, warnings and operator
 * commands.
 */
import type { Clock } from '../../../core/clock.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { Entities } from '../../../services/shards/entities/entities.ts';
import type { Shards, ShardsStatus } from '../../../services/shards/shards.ts';
import type { Consumer } from '../../../services/stream/groups/consumer.ts';
import type { DeadLetter } from '../../../services/stream/groups/dead-letters.ts';
import type { Group, GroupStatus } from '../../../services/stream/groups/group.ts';
import {
  countStreams,
  isTrimmed,
  lacksConsumer,
  requireGroup,
  requireStream,
  type StreamCounts,
} from '../../../services/stream/operate.ts';
import { replayDeadLetters, retryStuckRecord, skipStuckRecord } from '../../../services/stream/repair.ts';
import type { Stream } from '../../../services/stream/stream.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import type { Part, PartArgument, PartCommand, Verdict } from '../part.ts';
import { parseFrom } from '../stream-position.ts';
import { truncate, formatWarning, EngineReader, type EngineView } from './engine-reader.ts';
import { hasMethods, type Kind } from './kind.ts';

/** The maximum number of streams, of groups and of dead letters shown in total. */
const MAX_SHOWN = 50;

/** The maximum number of dead letters, and of partitions, shown for one group. */
const MAX_PER_GROUP = 10;

/** How long a partition may make no progress before it causes a warning. */
const STALLED_MS = 60_000;

/** The status of a `Streams`. */
export interface StreamsView extends EngineView {
  readonly streams: readonly Omit<StreamCounts, 'groups'>[];
  /**
   * The consumer groups. Those with `isTrimmed` come first, then stuck ones, then those with dead letters, then paused
   * ones. The rest are sorted by lag.
   */
  readonly groups: readonly GroupView[];
  /** How many more streams exist than this view lists. */
  readonly moreStreams: number;
  /** How many more groups exist than `groups` lists. */
  readonly moreGroups: number;
}

/**
 * The status of a consumer group, with its oldest dead letters. It lists only the partitions that lag most, and those
 * in which retention removed records that the group had not handled.
 */
export interface GroupView extends GroupStatus {
  /** Whether retention has removed records that the group has not handled. */
  readonly isTrimmed: boolean;
  /** The group's oldest dead letters. Data and headers are JSON, or empty if `payloads` is `'none'`. Long strings are truncated. */
  readonly deadLetters: readonly (Omit<DeadLetter<string>, 'headers'> & { readonly headers: string })[];
}

type StreamsData = Omit<StreamsView, keyof EngineView>;

/**
 * Whether a value is a `Streams` instance. Uses duck typing, not `instanceof`, because an application may load two
 * copies of the package.
 */
export function isStreams(part: unknown): part is Streams {
  return hasMethods<Streams>(part, 'stream', 'streams') && hasMethods<Streams['engine']>(part.engine, 'bounds');
}

/** Shows the streams and groups of a `Streams`. The engine is queried only when the status is requested. */
export function streamsPart(streams: Streams, clock: Clock, hidesPayloads = false): Part {
  const reader = new EngineReader<StreamsData>(
    {
      label: 'streams',
      engine: streams.engine.name,
      empty: { streams: [], groups: [], moreStreams: 0, moreGroups: 0 },
      read: (signal) => readStreams(streams, hidesPayloads, signal),
      warnings,
      healthyVerdict: 'No group has dead letters, is paused or has lost records.',
    },
    clock,
  );
  return {
    kind: 'streams',
    status: () => reader.status(),
    verdict: () => reader.verdict(),
    checks: { ready: async (signal) => void (await streams.streams({ signal })) },
    commands: createCommands(streams, () => reader.endCooldown()),
  };
}

async function readStreams(streams: Streams, hidesPayloads: boolean, signal: AbortSignal): Promise<StreamsData> {
  const all = await countStreams(streams.engine, signal);
  const urgency = (status: GroupStatus): number =>
    isTrimmed(status) ? 4 : status.stuck ? 3 : status.dead > 0 ? 2 : Number(status.isPaused);
  const ranked = all.flatMap(({ groups }) => groups).sort((a, b) => urgency(b) - urgency(a) || b.lag - a.lag);
  const shown = ranked.slice(0, MAX_SHOWN);
  const limit = Math.min(MAX_PER_GROUP, Math.floor(MAX_SHOWN / shown.filter(({ dead }) => dead > 0).length));
  const groups: GroupView[] = [];
  for (const status of shown) {
    const dead =
      status.dead === 0 ? [] : await streams.stream(status.stream).group(status.group).deadLetters({ limit, signal });
    const partitions = [...status.partitions]
      .sort((a, b) => Number(b.isTrimmed) - Number(a.isTrimmed) || b.lag - a.lag)
      .slice(0, MAX_PER_GROUP);
    const stuck = status.stuck && { stuck: status.stuck.slice(0, MAX_PER_GROUP) };
    groups.push({
      ...status,
      ...stuck,
      partitions,
      isTrimmed: isTrimmed(status),
      deadLetters: dead.map((letter) => toDeadLetterView(letter, hidesPayloads)),
    });
  }
  return {
    streams: all.slice(0, MAX_SHOWN).map(({ groups: _, ...stream }) => stream),
    groups,
    moreStreams: Math.max(0, all.length - MAX_SHOWN),
    moreGroups: ranked.length - groups.length,
  };
}

function toDeadLetterView(
  { data, headers, error, ...rest }: DeadLetter,
  hidesPayloads: boolean,
): GroupView['deadLetters'][number] {
  return {
    ...rest,
    data: hidesPayloads ? '' : truncate(JSON.stringify(data)),
    headers: hidesPayloads ? '' : truncate(JSON.stringify(headers)),
    error: truncate(error),
  };
}

function warnings({ groups }: StreamsData): string[] {
  const warningFor = (matches: (group: GroupView) => boolean, singular: string, plural: string): string[] => {
    const names = groups.filter(matches).map(({ group, stream }) => `${group} of ${stream}`);
    return formatWarning('group', names, singular, plural);
  };
  return [
    ...warningFor((group) => group.isTrimmed, 'has lost records to retention', 'have lost records to retention'),
    ...warningFor(({ stuck }) => stuck !== undefined, 'is stuck on a record', 'are stuck on records'),
    ...warningFor(({ dead }) => dead > 0, 'has dead letters', 'have dead letters'),
    ...warningFor(({ isPaused }) => isPaused, 'is paused', 'are paused'),
    ...warningFor(lacksConsumer, 'is behind and has no consumer', 'are behind and have no consumer'),
  ];
}

const STREAM: PartArgument = { type: 'text', description: 'the name of the stream' };
const GROUP: PartArgument = { type: 'text', description: 'the name of the group' };
const TO: PartArgument = { type: 'text', description: 'start, end, a time such as 2030-01-31T12:00Z, or a position' };
const ID: PartArgument = { type: 'text', description: 'the id of one record; all by default', optional: true };
const PARTITION: PartArgument = { type: 'number', description: 'the partition of the stuck record' };
const OFFSET: PartArgument = { type: 'number', description: 'the offset of the stuck record' };

function createCommands(streams: Streams, onChange: () => void): Readonly<Record<string, PartCommand>> {
  const command = (
    description: string,
    args: PartCommand['args'],
    run: (
      group: Group,
      options: CallOptions,
      values: Readonly<Record<string, unknown>>,
      stream: Stream,
    ) => Promise<unknown>,
  ): PartCommand => ({
    description,
    args: { stream: STREAM, group: GROUP, ...args },
    async run(values, signal) {
      const options = { signal };
      const stream = await requireStream(streams, values['stream'] as string, options);
      const group = await requireGroup(stream, values['group'] as string, options);
      return run(group, options, values, stream).finally(onChange);
    },
  });
  return {
    pause: command('Pauses the group: no new record is handled. Running handlers finish.', {}, (group, options) =>
      group.pause(options),
    ),
    resume: command('Resumes the consumers of the group.', {}, (group, options) => group.resume(options)),
    seek: command(
      'Moves the group. Moving back repeats records, and moving ahead skips them.',
      { to: TO },
      (group, options, { to }) => group.seek(parseFrom('to', to as string), options),
    ),
    'replay-dead': command(
      'Tries dead letters once more. Those that fail become dead letters again.',
      { id: ID },
      ({ name }, options, { id }, stream) =>
        replayDeadLetters(stream, name, { ...options, id: id as string | undefined }),
    ),
    skip: command(
      'Moves a stuck record to the dead letters, so that later records are handled.',
      { partition: PARTITION, offset: OFFSET },
      ({ name }, options, { partition, offset }, stream) =>
        skipStuckRecord(stream, name, { ...options, partition: partition as number, offset: offset as number }),
    ),
    retry: command(
      'Tries a stuck record now, instead of after its backoff.',
      { partition: PARTITION, offset: OFFSET },
      ({ name }, options, { partition, offset }, stream) =>
        retryStuckRecord(stream, name, { ...options, partition: partition as number, offset: offset as number }),
    ),
  };
}

/** Inspection support for one `Consumer` of a group. */
export const consumerKind: Kind = {
  kind: 'consumer',
  extend(part) {
    if (!hasMethods<Consumer>(part, 'status', 'replayDead')) return null;
    const replay: PartCommand = {
      description: 'Hands the dead letters of the group to this consumer again.',
      run: async (_, signal) => ({ replayed: await part.replayDead({ signal }) }),
    };
    return { verdict: () => verdictOf(part), commands: { 'replay-dead': replay } };
  },
};

function verdictOf(consumer: Consumer): Verdict | null {
  const { stream, group, problems, partitions } = consumer.status();
  const subject = `The consumer of ${stream} in the group ${group}`;
  if (problems.length > 0) return { level: 'warning', verdict: `${subject} has trouble.` };
  const stalled = partitions.find(({ stalledMs }) => stalledMs >= STALLED_MS);
  return stalled ? { level: 'warning', verdict: `${subject} is stalled in partition ${stalled.partition}.` } : null;
}

/** Inspection support for `Shards`. */
export const shardsKind: Kind = {
  kind: 'shards',
  extend(part) {
    if (!hasMethods<Shards>(part, 'status', 'shardOf', 'runOwned')) return null;
    return { status: () => summarizeShards(part.status()), verdict: () => shardsVerdict(part.status()) };
  },
};

/** Inspection support for `Entities`. */
export const entitiesKind: Kind = {
  kind: 'entities',
  extend(part) {
    if (!hasMethods<Entities>(part, 'status', 'get', 'subscribe') || !Object.hasOwn(part.status(), 'shards'))
      return null;
    const status = (): object => {
      const { shards, ...counts } = part.status();
      return { ...counts, shards: summarizeShards(shards) };
    };
    return { status, verdict: () => shardsVerdict(part.status().shards) };
  },
};

/** Shows a count per member, which is easier to read than a list of 1,024 owners. */
function summarizeShards({ members, owners, owned }: ShardsStatus): object {
  const countOf = (id?: string): number => owners.filter((owner) => owner?.id === id).length;
  const shares = members.map((member) => ({ ...member, shards: countOf(member.id) }));
  return { count: owners.length, free: countOf(), owned, members: shares };
}

function shardsVerdict({ owners }: ShardsStatus): Verdict | null {
  const free = owners.filter((owner) => owner === null).length;
  if (free === 0) return null;
  return { level: 'warning', verdict: `${free} ${free === 1 ? 'shard has' : 'shards have'} no owner.` };
}
