import { MAX_MEMBERS } from '../../../io/driver/members.js';

/** The ids that the founders' volumes had when the cluster began, by ordinal. Empty if it began without the option `statefulSet`. */
export type Founding = readonly string[];

/** What a pod notes on its volume, beside the journal. */
export interface Volume {
  /** Random, and never used with a second journal. */
  readonly id: string;
  /** Of the cluster that the pod takes part in; `null` while the volume is blank, and has promised nothing. */
  readonly founding: Founding | null;
}

/** Where a pod keeps its {@link Volume}. */
export interface VolumeStore {
  /** `null` if nothing is noted. */
  read(): Promise<Volume | null>;
  /** Resolves once it is durable. */
  write(volume: Volume): Promise<void>;
}

/** How many hexadecimal digits the id of a volume has. */
export const VOLUME_ID_LENGTH = 16;

/** Tells one cluster from another that was founded under the same name: the first pod founds at most one on each volume. */
export function clusterOf(founding: Founding): string {
  return founding[0] ?? '';
}

/**
 * What a volume is at the start of its pod.
 *
 * @param lastIndex - where the log in its journal ends
 * @param newId - an id that no volume has had
 */
export function resumed(noted: Volume | null, lastIndex: number, newId: string): Volume {
  if (noted === null) return { id: newId, founding: lastIndex > 0 ? [] : null };
  // A blank volume has the founding entry at most. A longer log was put there, as by a restore.
  if (noted.founding === null) return lastIndex > 1 ? { id: noted.id, founding: [] } : noted;
  // The journal may have been deleted, and the note left.
  return lastIndex > 0 ? noted : { id: newId, founding: null };
}

/** The volume that a value from outside describes; `null` if it describes none. */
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
