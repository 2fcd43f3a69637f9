import { callListeners } from '../../core/call-listener.ts';
import { Reporter } from '../../core/report.ts';
import type { Transport } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/lifetime.ts';
import { Api } from './api.ts';
import { createAppMetrics, expandApps, type Inspected } from './app.ts';
import { Commands } from './commands.ts';
import { EventStreams } from './event-streams.ts';
import { EventLog } from './events.ts';
import { Handler } from './handler.ts';
import { hasMethods } from './kinds/kind.ts';
import { checkInspectOptions, type InspectOptions } from './options.ts';
import { openParts, type NamedPart, type Parts, type PartsOrEngines } from './parts.ts';
import { Peers } from './peers.ts';
import { Probes } from './probes.ts';

/** The request handler that serves the status page of a process and its cluster. Made by {@link inspect}. */
export interface Inspection extends AsyncDisposable {
  /** Handles a request, in any server that uses the `Request` and `Response` of `fetch`. */
  (request: Request): Promise<Response>;
  /**
   * Ends event streams at once, and releases the transport. Call this before you close the parts that it
   * shows. Closing twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * Creates a request handler that shows the health of a cluster as a web page and as JSON. It also answers health
 * probes, such as those of Kubernetes, and lets operators run commands. Without the option `token`, it serves only
 * probes and metrics. For Node.js see `openInspection` from `quorate/inspect/node`.
 *
 * In the background it keeps the last 200 events, and asks each cluster member once a second which members are away.
 *
 * The waiting jobs include the delayed ones. On SQL, a list reads only its own page, but the counts behind the headline
 * read the whole queue.
 *
 * A saga stores the order of its steps, but not their times. A step's error appears once the saga has been released for
 * a later retry, and so does its stack. The page says _running_, _waiting_ or _retrying_ for the states `open` and
 * `committing`, _compensating_ for `aborting`, and _completed_ for `committed`.
 *
 * `/views/PART/find?id=ID` returns `matches`: the items whose id or key contains `ID` between separators. `unsearched`
 * lists what the search left out, and `isComplete` is whether that list is empty. `/views/PART/match` reads one match
 * again, and takes the fields of its `item` as parameters.
 *
 * `/status` omits an app's sagas until this process uses `app.sagas`; `/overview` and `/status/sagas` always have them.
 *
 * In JSON, a `bigint`, `Infinity` and `NaN` are strings, bytes are base64, and a `Map` is an object.
 *
 * The page splits camelCase keys into words and treats their suffix as the unit: `queuedBytes: 2048` becomes "queued 2
 * KiB". Other keys appear unchanged.
 *
 * A part may also have `events`, `checks` for the probes, and a `verdict` for the top of the page. If a boolean
 * argument of a command skips a safety check, set its `overrides` to the error code of that check.
 *
 * - The leader determines the health summary. A member that is receiving a snapshot does not count as healthy. During a
 *   membership change, the page reports that no member can safely fail.
 * - A removed or failed member does not monitor the others. Its page shows what they still report, or else "Not known".
 * - Timestamps come from each member's own clock. "Away since" is lost once all other members have restarted.
 * - Sizes: 32 event streams with 256 queued events each, 20 events from each other member, 16 running commands, 16
 *   views being read, 25 rows per page, 500 timeline entries, 16 KiB per body, 8 KiB for headers.
 * - If a member does not answer within 0.7 s, the page shows the leader's view of it.
 *
 * The search reads a bounded amount:
 *
 * - Jobs: in each queue, the newest 5,000 dead and 1,000 done jobs, and the first 5,000 running, delayed and waiting
 *   ones. Indexes always find a whole id, and the unstarted jobs of a whole key.
 * - Records: each group's stuck records, its oldest 20,000 dead letters (or about 20 MB), and up to 1,000 records after
 *   its position in each partition.
 * - Sagas: 1,000 ids in each state. A whole id is always found.
 *
 * Scans stop after 20,000 jobs or pending records, or after 2.5 s, and each list gives at most 25 matches. The page then
 * says that the result is partial, and what it left out. To search all jobs of a queue, use `quorate jobs list --key`.
 *
 * The views and their actions:
 *
 * - A job: its input, attempts, last error and what it waits for. Run now, retry, cancel, remove.
 * - Delayed jobs: each job's last error and due time. Run all retries now.
 * - A saga: the steps, waits, events and compensations of its current run. Retry, abort, settle.
 * - A group: its partitions, and each record that it is stuck on. Retry now, skip, pause, seek.
 * - A dead letter: its data, headers, error and stack. Replay.
 *
 * `/overview` returns the page's data: `/cluster` as `clusters`, and `/status` as `status`. `/views/PART/VIEW` returns
 * the data of a view, and takes the parameters of the page's URL, as in `/views/jobs/job?queue=mail&id=7`.
 *
 * The counts of a job or stream engine are read only on request, such as while the page is open. If the engine is slow,
 * the page shows the last counts with their age. The page shows up to 50 streams, and up to 50 queues and 50 groups
 * with the unhealthy ones first. It truncates long lists and strings.
 *
 * @param parts - an app, or the objects to show by name, such as cluster members
 * @throws InvalidOptionError
 * @throws QuorateError with code `channel-in-use` when another `Inspection` uses the transport
 */
export function inspect(parts: Parts | PartsOrEngines | Inspected, options: InspectOptions = {}): Inspection {
  return inspectParts(expandApps(parts), parts, options);
}

/** Like {@link inspect}, but shows `parts` and serves the metrics of the apps in `inspected`. */
export function inspectParts(parts: PartsOrEngines, inspected: Inspected, options: InspectOptions): Inspection {
  const checkedOptions = checkInspectOptions(options);
  const closed = new AbortController();
  const settings = {
    ...checkedOptions,
    metrics: checkedOptions.metrics ?? createAppMetrics(inspected, options, closed.signal),
  };
  const { clock, tokens, payloads, onCommand } = settings;
  const reportOpenFailure = new Reporter<[part: string]>(options).failures(
    'a part of the inspection could not be opened',
    (part) => ({
      part,
    }),
  );
  const events = new EventLog(clock);
  const streams = new EventStreams(events, clock);
  const commands = new Commands(clock, events, (record) => callListeners(() => onCommand(record)));
  let peers: Peers | null = null;
  const connectPeers = (transport: Transport | null): void => {
    if (transport === null || peers !== null) return;
    peers = new Peers(transport, clock, (request) => api.answer(request, true));
  };
  const namedParts = new Map<string, NamedPart>();
  const api = new Api({ parts: namedParts, tokens, payloads, commands, events, clock, peers: () => peers });
  const probes = new Probes(namedParts, clock);
  const handler = new Handler({ settings, api, probes, events, streams });
  const lifetime = new Lifetime('the inspector');
  const close = (): Promise<void> =>
    lifetime.close(async () => {
      closed.abort();
      for (const part of namedParts.values()) part.close();
      commands.close();
      streams.close();
      await peers?.close();
    });
  try {
    connectPeers(settings.transport);
    openParts(parts, namedParts, {
      hidesPayloads: payloads === 'none',
      clock,
      events,
      opened: (inspected) => connectPeers(transportOf(inspected)),
      failed: reportOpenFailure,
    });
  } catch (error) {
    void close();
    throw error;
  }
  return Object.assign((request: Request) => handler.answer(request), { close, [Symbol.asyncDispose]: close });
}

/** Returns a part's transport if it has one, as a cluster member does. */
function transportOf(part: object): Transport | null {
  const { transport } = part as { readonly transport?: unknown };
  return hasMethods<Transport>(transport, 'channel', 'setAddress') ? transport : null;
}
