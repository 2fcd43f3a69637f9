import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import { MAX_DOMAIN_LENGTH } from './set.js';
import { parseVolume, type Volume } from './volume.js';

/** Each pod sends it to all pods that it reaches, again and again. */
export interface Hello {
  readonly type: 'hello';
  /** Of the sender's set. A stale address may lead to a pod of the same name in another one. */
  readonly domain: string;
  readonly volume: Volume;
  /** Who leads, as far as the sender knows. */
  readonly leader: NodeId | null;
}

/** Lets a pod with an empty volume join as a new member. The leader sends it once no member has that pod's name. */
export interface Welcome {
  readonly type: 'welcome';
  /** What the pod is to note. */
  readonly volume: Volume;
}

/** `null` for what is not a message of a pod, or one of a later version. */
export function parsePodMessage(value: unknown): Hello | Welcome | null {
  const { type, domain, volume: given, leader } = Object(value) as Record<string, unknown>;
  const volume = parseVolume(given);
  if (volume === null) return null;
  if (type === 'welcome') return volume.founding === null ? null : { type, volume };
  if (type !== 'hello' || typeof domain !== 'string' || domain.length > MAX_DOMAIN_LENGTH) return null;
  return leader === null || isNodeId(leader) ? { type, domain, volume, leader } : null;
}
