import type { PeerStatus, TransportStatus } from '../../../core/transport.ts';
import { counter, gauge, type Metric, type MetricRow } from '../metric.ts';
import { collector, type Collector } from '../metrics.ts';

type PeerField = 'connected' | 'sent' | 'sentBytes' | 'dropped' | 'received' | 'receivedBytes' | 'queuedBytes';

/** The per-peer traffic metrics. @param prefix - the prefix of each metric name */
export function peerMetrics<Source>(
  prefix: string,
  peersOf: (source: Source) => readonly PeerStatus[],
): readonly Metric<Source>[] {
  const byPeer = (
    defineMetric: typeof gauge,
    name: string,
    label: string,
    field: PeerField,
    help: string,
  ): Metric<Source> =>
    defineMetric(`${prefix}_peer_${name}`, help, [label], (source: Source) =>
      peersOf(source).map((peer): MetricRow => [peer.id, peer[field]]),
    );
  return [
    byPeer(gauge, 'connected', 'to', 'connected', 'Whether messages can flow to the peer.'),
    byPeer(counter, 'sent_total', 'to', 'sent', 'Messages sent to the peer.'),
    byPeer(counter, 'sent_bytes_total', 'to', 'sentBytes', 'Bytes sent to the peer.'),
    byPeer(counter, 'sent_failures_total', 'to', 'dropped', 'Messages to the peer dropped here.'),
    byPeer(counter, 'received_total', 'from', 'received', 'Messages received from the peer.'),
    byPeer(counter, 'received_bytes_total', 'from', 'receivedBytes', 'Bytes received from the peer.'),
    byPeer(gauge, 'queued_bytes', 'to', 'queuedBytes', 'Bytes that wait to be sent to the peer.'),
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

/**
 * Collects the messages and bytes of any transport, by peer. {@link raftMetrics} already includes the transport of a
 * cluster member.
 */
export function transportMetrics(transport: { status(): TransportStatus }): Collector<TransportStatus> {
  return collector(() => transport.status(), metrics);
}
