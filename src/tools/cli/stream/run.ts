import { isTemporary } from '../../../core/error-meaning.ts';
import { systemClock } from '../../../core/system.ts';
import { retryTemporary, withTimeout } from '../../../core/waiting/index.ts';
import { BACK_OFF } from '../../../services/engine-client/link.ts';
import { countBetween } from '../../../services/stream/count.ts';
import type { From } from '../../../services/stream/log.ts';
import { countStreams, requireGroup, requireStream, type StreamCounts } from '../../../services/stream/operate.ts';
import { replayDeadLetters, retryStuckRecord, skipStuckRecord } from '../../../services/stream/repair.ts';
import type { Streams } from '../../../services/stream/streams.ts';
import { withEngine } from '../engines.ts';
import { helpText } from '../help.ts';
import { createPrinter, shutdownSignal, type Streams as Shell, type PrintResult } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import type { GroupAction, StreamCommand, TailAction } from './arguments.ts';
import { STREAM_ENGINES } from './connect.ts';
import { tail } from './tail.ts';
import {
  boundsText,
  deadText,
  groupsText,
  groupText,
  problemsOf,
  problemsText,
  recordText,
  streamsText,
} from './text.ts';

/** The timeout for collecting stream counts, in milliseconds. It allows for thousands of groups. */
const COUNT_TIMEOUT_MS = 60_000;

const PENDING_NOTE = 'no consumer has finished that yet';

/**
 * Runs a `quorate stream` command on the engine at `command.at`, or prints the help if `command` is `null`. Returns the
 * exit code.
 */
export async function runStreamCommand(command: StreamCommand | null, shell: Shell): Promise<number> {
  if (command === null) {
    shell.out(helpText('stream'));
    return 0;
  }
  const { action, at, json } = command;
  const output = createPrinter(json, shell);
  if (action.type === 'check')
    return withEngine(at, STREAM_ENGINES, (streams) => check(streams, action.stream, output));
  await withEngine(at, STREAM_ENGINES, (streams) => {
    if (action.type === 'list' || action.type === 'groups')
      return printOverview(streams, action.type, action.stream, output);
    if (action.type === 'trim') return trim(streams, action.stream, action.before, output);
    return action.type === 'tail'
      ? printTail(streams, action, output, shell)
      : runGroupAction(streams, action, output, shell);
  });
  return 0;
}

async function readCounts(streams: Streams, streamName: string | undefined): Promise<StreamCounts[]> {
  // Make a cheap call first, so that an unavailable engine fails fast instead of after `COUNT_TIMEOUT_MS`.
  await (streamName === undefined ? streams.streams() : requireStream(streams, streamName));
  const { engine } = streams;
  return withTimeout({ clock: systemClock, what: engine.name, timeoutMs: COUNT_TIMEOUT_MS }, (signal) =>
    retryTemporary(
      { ...BACK_OFF, clock: systemClock, signal },
      () => countStreams(engine, signal, streamName),
      isTemporary,
    ),
  );
}

/** Prints the problems of groups, and returns the exit code. */
async function check(streams: Streams, streamName: string | undefined, output: PrintResult): Promise<number> {
  const problems = (await readCounts(streams, streamName)).flatMap(({ groups }) => groups.flatMap(problemsOf));
  output(problems, problemsText(problems) || 'no group is held up\n');
  return problems.length > 0 ? 1 : 0;
}

async function printOverview(
  streams: Streams,
  type: 'list' | 'groups',
  streamName: string | undefined,
  output: PrintResult,
): Promise<void> {
  const all = await readCounts(streams, streamName);
  const groups = all.flatMap((stream) => stream.groups);
  if (type === 'groups') return output(groups, groupsText(groups));
  const details = streamName === undefined ? [] : all.map(boundsText);
  output(
    all.map((stream) => ({ ...stream, groups: stream.groups.map(({ group }) => group) })),
    [streamsText(all), ...details].join('\n'),
  );
}

/** Prints records. Ends without an error if the output is closed, or if a signal stops `--follow`. */
async function printTail(streams: Streams, action: TailAction, output: PrintResult, { closed }: Shell): Promise<void> {
  const signal = action.follow ? shutdownSignal(closed) : closed;
  try {
    const stream = await requireStream(streams, action.stream, { signal });
    for await (const records of tail(stream, action, signal)) output(records, records.map(recordText).join(''));
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  }
}

async function trim(streams: Streams, name: string, before: From, output: PrintResult): Promise<void> {
  const stream = await requireStream(streams, name);
  const old = await stream.status();
  await stream.trim(before);
  const { bounds } = await stream.status();
  const counts = old.bounds.map(({ start }, partition) =>
    countBetween(streams.engine, old, partition, start, bounds[partition]!.start),
  );
  const removed = counts.reduce((sum, count) => sum + count, 0);
  const text = `removed ${removed} ${removed === 1 ? 'record' : 'records'} from ${name}\n`;
  output([{ ok: true, stream: name, removed }], text);
}

async function runGroupAction(
  streams: Streams,
  action: GroupAction,
  output: PrintResult,
  { error }: Shell,
): Promise<void> {
  const stream = await requireStream(streams, action.stream);
  const hint = ['seek', 'pause'].includes(action.type) ? { remedy: 'if the name is right, add --create' } : {};
  const group = action.mayBeNew ? stream.group(action.group) : await requireGroup(stream, action.group, hint);
  const printDone = (data: object, text: string): void =>
    output(
      [{ ok: true, stream: stream.name, group: group.name, ...data }],
      `${group.name} of ${stream.name} ${text}\n`,
    );
  switch (action.type) {
    case 'show': {
      const status = await group.status();
      return output([status], groupText(status));
    }
    case 'pause':
      await group.pause();
      return printDone({ isPaused: true }, 'is paused; running handlers will finish');
    case 'resume':
      await group.resume();
      return printDone({ isPaused: false }, 'is resumed');
    case 'seek': {
      await group.seek(action.to);
      const { lag } = await group.status();
      return printDone({ lag }, `has moved; its lag is ${lag}`);
    }
    case 'skip': {
      const result = await skipStuckRecord(stream, group.name, action);
      return printDone(
        result,
        result.isDone ? 'has passed the record; see its dead letters' : `was asked to skip the record; ${PENDING_NOTE}`,
      );
    }
    case 'retry': {
      const result = await retryStuckRecord(stream, group.name, action);
      return printDone(result, describeRetry(result));
    }
    case 'replay-dead': {
      const result = await replayDeadLetters(stream, group.name, { id: action.id });
      const letters = `${result.replayed} dead ${result.replayed === 1 ? 'letter' : 'letters'}`;
      return printDone(
        result,
        result.isDone
          ? `has replayed ${letters}, and now has ${result.dead}`
          : `was asked to replay ${letters}; ${PENDING_NOTE}`,
      );
    }
    case 'drop': {
      const dropped = await group.dropDead();
      return printDone({ dropped }, `has dropped ${dropped} dead ${dropped === 1 ? 'letter' : 'letters'}`);
    }
    case 'dead': {
      const [letters, { dead }] = [await group.deadLetters({ limit: action.limit }), await group.status()];
      output(letters, deadText(letters));
      const tailCommand = `quorate stream tail ${stream.name}.${group.name}.dead --from start`;
      if (dead > letters.length)
        error(`quorate: these are the oldest ${letters.length} of ${dead}; for all, run ${tailCommand}\n`);
    }
  }
}

function describeRetry({ isDone, error, isDead }: Awaited<ReturnType<typeof retryStuckRecord>>): string {
  if (!isDone) return `was asked to retry the record; ${PENDING_NOTE}`;
  if (error === undefined) return 'has passed the record';
  const outcome = isDead ? 'has moved it to the dead letters' : 'is still stuck';
  return `has retried the record, and ${outcome}: ${escapeControls(error)}`;
}
