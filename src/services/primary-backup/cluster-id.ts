import { formatClusterId, stampOf } from '../../host/log/cluster-id.ts';
import type { EpochRecord } from './record.ts';
import type { PrimaryBackupState } from './state.ts';

/**
 * The id of this member's cluster, final or proposed. The stored value (the stamp) is negative while the id is only
 * proposed. A new journal has none. Stored format: neither has a journal from version 0.2.0.
 */
export function clusterIdOf(state: PrimaryBackupState): string | undefined {
  return stampOf(state) === 0 ? undefined : formatClusterId(Math.abs(stampOf(state)));
}

/**
 * The cluster id to store in the epoch record that replaces `before`. A proposed id may still change, so it is written
 * only if `before` already has it.
 */
export function nextRecordClusterId(before: EpochRecord, state: PrimaryBackupState): string | undefined {
  const clusterId = clusterIdOf(state);
  return stampOf(state) > 0 || before.cluster === clusterId ? clusterId : undefined;
}
