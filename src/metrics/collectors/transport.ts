import type { PeerStatus, TransportStatus } from '../../core/index.js';
import { counter, gauge, type Metric, type MetricRow } from '../metric.js';
import { collector, type Collector } from '../metrics.js';

/** What peers sent and got. @param prefix - before each name */
export function peerMetrics<Source>(
  prefix: string,
  peersOf: (source: Source) => readonly PeerStatus[],
): readonly Metric<Source>[] {
  const of = (read: (peer: PeerStatus) => number | boolean | undefined) => (source: Source) =>
    peersOf(source).map((peer): MetricRow => [peer.id, read(peer)]);
  const name = (rest: string): string => `${prefix}_peer_${rest}`;
  return [
    gauge(
      name('connected'),
      'Whether messages can flow to the peer.',
      ['to'],
      of((peer) => peer.connected),
    ),
    counter(
      name('sent_total'),
      'Messages sent to the peer.',
      ['to'],
      of((peer) => peer.sent),
    ),
    counter(
      name('sent_bytes_total'),
      'Bytes sent to the peer.',
      ['to'],
      of((peer) => peer.sentBytes),
    ),
    counter(
      name('sent_failures_total'),
      'Messages to the peer dropped here.',
      ['to'],
      of((peer) => peer.dropped),
    ),
    counter(
      name('received_total'),
      'Messages received from the peer.',
      ['from'],
      of((peer) => peer.received),
    ),
    counter(
      name('received_bytes_total'),
      'Bytes received from the peer.',
      ['from'],
      of((peer) => peer.receivedBytes),
    ),
    gauge(
      name('queued_bytes'),
      'Bytes that wait to be sent to the peer.',
      ['to'],
      of((peer) => peer.queuedBytes),
    ),
  ];
}

const metrics: readonly Metric<TransportStatus>[] = [
  ...peerMetrics<TransportStatus>('quorate_transport', ({ peers }) => peers),
  counter(
    'quorate_transport_refused_total',
    'Refused connections and messages, by reason.',
    ['reason'],
    ({ refused }) => Object.entries(refused),
  ),
];

/** Messages and bytes of any transport, by peer. The one of a member of a cluster is in {@link raftMetrics}. */
export function transportMetrics(transport: { status(): TransportStatus }): Collector<TransportStatus> {
  return collector(() => transport.status(), metrics);
}
