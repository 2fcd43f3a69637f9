import type { HeartbeatsStatus } from '../../../detector/heartbeats/heartbeats.ts';
import type { HeartbeatPeer } from '../../../detector/heartbeats/peer.ts';
import { counter, gauge } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

/** The data that the collector reads from `Heartbeats` at each scrape. */
export interface HeartbeatsReading {
  readonly status: HeartbeatsStatus;
  readonly peers: readonly HeartbeatPeer[];
}

const CONDITIONS = ['awaited', 'trusted', 'suspected', 'stopped'] as const satisfies HeartbeatPeer['condition'][];

/** The counters of ignored messages, by the value of the label `reason`. */
const IGNORED = {
  malformed: 'malformed',
  unwatched: 'unwatched',
  stale: 'stale',
  early: 'early',
  retired: 'retired',
  older: 'older',
  bad_run: 'badRuns',
} as const;

const readField = (field: Exclude<keyof HeartbeatsStatus, 'failed'>) => (reading: HeartbeatsReading) =>
  reading.status[field];

/**
 * Collects metrics of `Heartbeats` from `quorate/detector/heartbeats`. Peers are counted by condition and have no
 * series of their own, because one monitor may watch very many. A scrape is O(peers).
 */
export function heartbeatMetrics(heartbeats: {
  status(): HeartbeatsStatus;
  peers(): readonly HeartbeatPeer[];
}): Collector<HeartbeatsReading> {
  return collector(
    () => ({ status: heartbeats.status(), peers: heartbeats.peers() }),
    [
      gauge('quorate_heartbeat_peers', 'Watched peers by condition.', ['condition'], ({ peers }) =>
        CONDITIONS.map((name) => [name, peers.filter(({ condition }) => condition === name).length]),
      ),
      gauge(
        'quorate_heartbeat_failed',
        'Whether an error has ended the heartbeats.',
        ({ status }) => status.failed !== null,
      ),
      counter('quorate_heartbeat_sent_total', 'Heartbeats given to the transport.', readField('sent')),
      counter('quorate_heartbeat_dropped_total', 'Messages that the transport dropped.', readField('dropped')),
      counter('quorate_heartbeat_withheld_total', 'Rounds withheld for lack of progress.', readField('withheld')),
      counter('quorate_heartbeat_received_total', 'Heartbeats accepted from watched peers.', readField('received')),
      counter('quorate_heartbeat_ignored_total', 'Received messages that were ignored.', ['reason'], ({ status }) =>
        Object.entries(IGNORED).map(([reason, field]) => [reason, status[field]]),
      ),
      counter('quorate_heartbeat_refused_total', 'Peers refused because of maxPeers.', readField('refused')),
      counter('quorate_heartbeat_pauses_total', 'How often this process was paused.', readField('pauses')),
    ],
  );
}
