import type { StoreContents } from '../../coordination/embedded.js';
import type { SessionMachineStatus } from '../../host/sessions.js';
import { counter, gauge } from '../metric.js';
import { collector, type Collector } from '../metrics.js';

/** Clients of a replicated state, for a member of `quorate/state` or `quorate/coordination`. */
export function sessionMetrics(member: {
  status(): { readonly sessions: SessionMachineStatus };
}): Collector<SessionMachineStatus> {
  return collector(
    () => member.status().sessions,
    [
      gauge('quorate_sessions', 'Sessions of clients and members.', ({ sessions }) => sessions),
      gauge('quorate_sessions_max', 'The maximum number of sessions.', ({ limits }) => limits.maxSessions),
      gauge('quorate_session_results', 'Answers kept for clients that ask again.', ({ results }) => results),
    ],
  );
}

/** Keys, leases, locks and watches of the embedded store of `quorate/coordination`, as this member has them. */
export function storeMetrics(store: { contents(): StoreContents }): Collector<StoreContents> {
  return collector(
    () => store.contents(),
    [
      gauge('quorate_store_keys', 'Keys.', ({ keys }) => keys),
      gauge('quorate_store_bytes', 'Bytes of keys and values.', ({ bytes }) => bytes),
      counter('quorate_store_writes_total', 'Writes so far.', ({ revision }) => revision),
      gauge('quorate_store_leases', 'Leases that have not ended.', ({ leases }) => leases),
      gauge(
        'quorate_store_leased_keys',
        'Keys that end with their lease: locks held or waited for, leaders, registered services.',
        ({ leasedKeys }) => leasedKeys,
      ),
      gauge('quorate_store_watches', 'Watches that wait for a change on this member.', ({ watches }) => watches),
    ],
  );
}
