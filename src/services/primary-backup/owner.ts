import { showClusterId, stampOf } from '../../replication/log/cluster-id.js';
import type { EpochRecord } from './record.js';
import type { PrimaryBackupState } from './state.js';

/** The id of this member's cluster, final or proposed. A journal that is new or from version 0.2.0 has none. */
export function clusterOf(state: PrimaryBackupState): string | undefined {
  return stampOf(state) === 0 ? undefined : showClusterId(Math.abs(stampOf(state)));
}

/** The cluster id for the record that follows `before`. Only a final id is written, since a proposal can change. */
export function ownerAfter(before: EpochRecord, state: PrimaryBackupState): string | undefined {
  const own = clusterOf(state);
  return stampOf(state) > 0 || before.cluster === own ? own : undefined;
}
