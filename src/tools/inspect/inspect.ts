import { callListeners } from '../../base/core/call-listener.js';
import { reporter } from '../../base/core/report.js';
import type { Transport } from '../../base/core/transport.js';
import { Lifetime } from '../../base/waiting/lifetime.js';
import { Api } from './api.js';
import { createAppMetrics, expandApps, type Inspected } from './app.js';
import { Commands } from './commands.js';
import { EventStreams } from './event-streams.js';
import { EventLog } from './events.js';
import { Handler } from './handler.js';
import { hasMethods } from './kinds/kind.js';
import { checkInspectOptions, type InspectOptions } from './options.js';
import { openParts, type NamedPart, type Parts, type PartsOrEngines } from './parts.js';
import { Peers } from './peers.js';
import { Probes } from './probes.js';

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
 * probes, such as those of Kubernetes, and lets operators run commands. `inspect({ member })` is enough. For Node.js
 * see `openInspection` from `quorate/inspect/node`.
 *
 * In the background it keeps the last 200 events, and asks each cluster member once a second which members are away.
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
  const reportOpenFailure = reporter<[part: string]>(
    options,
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
  const lifetime = new Lifetime();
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
