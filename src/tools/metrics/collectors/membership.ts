import type { MembershipStatus } from '../../../replication/membership/membership.ts';
import type { Member } from '../../../replication/membership/member.ts';
import { collector, type Collector } from '../metrics.ts';
import { counter, gauge } from '../metric.ts';

/** The data that the collector reads from a `Membership` at each scrape. */
export interface GroupReading {
  readonly status: MembershipStatus;
  readonly members: readonly Member[];
}

const STATES = ['alive', 'suspect', 'failed', 'left'] as const satisfies readonly Member['state'][];

/**
 * The status fields that are exported as metrics. `slowness` is the local health score, `queuedNews` is the length of
 * the gossip queue, and `accused` counts the suspicions that this member raised.
 */
type NumericField = 'slowness' | 'queuedNews' | 'accused' | 'refuted' | 'pauses' | 'refused' | 'dropped' | 'malformed';

const readField = (field: NumericField) => (reading: GroupReading) => reading.status[field];

/**
 * Collects metrics of a group's members as this member sees them, under the metric names that HashiCorp's memberlist
 * uses.
 */
export function membershipMetrics(membership: {
  status(): MembershipStatus;
  members(): readonly Member[];
}): Collector<GroupReading> {
  return collector(
    () => ({ status: membership.status(), members: membership.members() }),
    [
      gauge('quorate_memberlist_node_instances', 'Members by state.', ['node_state'], ({ members }) =>
        STATES.map((state) => [state, members.filter((member) => member.state === state).length]),
      ),
      gauge('quorate_memberlist_health_score', 'How slow this member is. 0 means healthy.', readField('slowness')),
      gauge('quorate_memberlist_queue_broadcasts', 'Updates that wait to be gossiped.', readField('queuedNews')),
      counter('quorate_memberlist_suspect_total', 'Suspicions that this member raised.', readField('accused')),
      counter(
        'quorate_memberlist_refuted_total',
        'Suspicions about this member that it refuted.',
        readField('refuted'),
      ),
      counter('quorate_memberlist_pauses_total', 'How often this process was paused.', readField('pauses')),
      counter('quorate_memberlist_refused_total', 'Members refused because of maxMembers.', readField('refused')),
      counter('quorate_memberlist_dropped_messages_total', 'Messages the transport dropped.', readField('dropped')),
      counter(
        'quorate_memberlist_malformed_messages_total',
        'Received messages that were malformed.',
        readField('malformed'),
      ),
    ],
  );
}
