/**
 * Each pod of a Kubernetes StatefulSet labels its persistent volume with a random id. That lets the cluster tell a
 * restarted pod from one that came back under the same name without its data.
 */
import { MAX_MEMBERS } from '../../../host/driver/members.ts';

/**
 * The volume ids of the initial members at bootstrap, by ordinal. Empty if the cluster was bootstrapped without the
 * option `statefulSet`.
 */
export type InitialVolumes = readonly string[];

/** The metadata that a pod stores on its volume, beside the journal. */
export interface Volume {
  /** A random id. A volume gets a new id whenever its journal is lost, so each id stands for one journal. */
  readonly id: string;
  /** Identifies the pod's cluster by its initial volumes; `null` while the volume is blank and has never voted. */
  readonly founding: InitialVolumes | null;
}

/** Where a pod keeps its {@link Volume}. */
export interface VolumeStore {
  /** Resolves with `null` if no metadata is stored. */
  read(): Promise<Volume | null>;
  /** Resolves once the metadata is durable. */
  write(volume: Volume): Promise<void>;
}

/** How many hexadecimal digits the id of a volume has. */
export const VOLUME_ID_LENGTH = 16;

/**
 * An id that distinguishes clusters with the same name. Pod 0 bootstraps at most one cluster per volume, so its volume
 * id is unique.
 */
export function clusterOf(initialVolumes: InitialVolumes): string {
  return initialVolumes[0] ?? '';
}

/**
 * Reconciles the stored metadata with the journal when a pod starts.
 *
 * @param lastIndex - the last log index in the journal
 * @param newId - an unused volume id
 */
export function reconcileVolume(stored: Volume | null, lastIndex: number, newId: string): Volume {
  if (stored === null) return { id: newId, founding: lastIndex > 0 ? [] : null };
  // The metadata says that this pod never joined a cluster, so its log should have at most the bootstrap entry. A
  // longer log was copied there, for example by a restore.
  if (stored.founding === null) return lastIndex > 1 ? { id: stored.id, founding: [] } : stored;
  // If the journal was deleted but the metadata remained, start over as a new, blank volume.
  return lastIndex > 0 ? stored : { id: newId, founding: null };
}

/** Parses untrusted volume metadata; `null` if it is invalid. */
export function parseVolume(value: unknown): Volume | null {
  const { id, founding } = Object(value) as Record<string, unknown>;
  if (!isVolumeId(id)) return null;
  if (founding === null) return { id, founding };
  return Array.isArray(founding) && founding.length <= MAX_MEMBERS && founding.every(isVolumeId)
    ? { id, founding }
    : null;
}

function isVolumeId(value: unknown): value is string {
  return typeof value === 'string' && value.length === VOLUME_ID_LENGTH && /^[\da-f]+$/.test(value);
}
