import type { Member, MembershipStatus } from '../../membership/index.js';
import { counter, gauge } from '../metric.js';
import { collector, type Collector } from '../metrics.js';

/** What is read of a `Membership` at each scrape. */
export interface GroupReading {
  readonly status: MembershipStatus;
  readonly members: readonly Member[];
}

const STATES = ['alive', 'suspect', 'failed', 'left'] as const satisfies readonly Member['state'][];

/** Who is in a group, as this member sees it, by the names that memberlist gives them. */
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
      gauge(
        'quorate_memberlist_health_score',
        'How slow this member is. 0 means healthy.',
        ({ status }) => status.slowness,
      ),
      gauge(
        'quorate_memberlist_queue_broadcasts',
        'Updates that wait to be gossiped.',
        ({ status }) => status.queuedNews,
      ),
      counter(
        'quorate_memberlist_suspect_total',
        'Suspicions that this member raised.',
        ({ status }) => status.accused,
      ),
      counter(
        'quorate_memberlist_refuted_total',
        'Suspicions about this member that it refuted.',
        ({ status }) => status.refuted,
      ),
      counter('quorate_memberlist_pauses_total', 'How often this process was paused.', ({ status }) => status.pauses),
      counter(
        'quorate_memberlist_refused_total',
        'Members refused because of maxMembers.',
        ({ status }) => status.refused,
      ),
      counter(
        'quorate_memberlist_dropped_messages_total',
        'Messages the transport dropped.',
        ({ status }) => status.dropped,
      ),
      counter(
        'quorate_memberlist_malformed_messages_total',
        'Received messages that were malformed.',
        ({ status }) => status.malformed,
      ),
    ],
  );
}
