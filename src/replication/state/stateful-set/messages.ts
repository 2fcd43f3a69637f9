/** The messages with which the pods of a Kubernetes StatefulSet coordinate, outside the consensus protocol. */
import { isNodeId, type NodeId } from '../../../core/node-id.ts';
import { MAX_DOMAIN_LENGTH } from './set.ts';
import { parseVolume, type Volume } from './volume.ts';

/** The heartbeat that each pod sends periodically to all connected pods. */
export interface Hello {
  readonly type: 'hello';
  /** The domain of the sender's StatefulSet. A stale address may lead to a pod with the same name in another set. */
  readonly domain: string;
  readonly volume: Volume;
  /** The leader, as far as the sender knows. */
  readonly leader: NodeId | null;
}

/** Lets a pod with an empty volume join as a new member. The leader sends it once no member has that pod's name. */
export interface Welcome {
  readonly type: 'welcome';
  /** The volume metadata that the pod should store. Its `founding` field, which identifies the cluster, must be set. */
  readonly volume: Volume;
}

/** Parses an untrusted value; `null` if it is invalid, or a message of a later version. */
export function parsePodMessage(value: unknown): Hello | Welcome | null {
  const { type, domain, volume: rawVolume, leader } = Object(value) as Record<string, unknown>;
  const volume = parseVolume(rawVolume);
  if (volume === null) return null;
  if (type === 'welcome') return volume.founding === null ? null : { type, volume };
  if (type !== 'hello' || typeof domain !== 'string' || domain.length > MAX_DOMAIN_LENGTH) return null;
  return leader === null || isNodeId(leader) ? { type, domain, volume, leader } : null;
}
