/**
 * Explains why a custom transport drops incoming packets. The explanations appear in the transport's status and in
 * error reports.
 */
import { isPromise } from '../../core/callback-results.ts';
import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report } from '../../core/report.ts';
import type { PeerProblem } from '../../core/transport.ts';
import { asByteArray, isPacketFormat, type Packet } from './packet.ts';

/**
 * How long a delivery problem stays in the status once other packets get through. It exceeds the interval between
 * elections, so a problem that recurs with each election stays visible.
 */
export const RECENT_PROBLEM_MS = 3000;

/** How long a delivery problem stays in the status if no packet has got through since. */
export const PROBLEM_RETENTION_MS = 60_000;

/** The kinds of dropped packets, with the codes of their errors. */
const CODES = { malformed: 'malformed', 'too-large': 'too-large', cluster: 'connection-refused' } as const;

export type DropKind = keyof typeof CODES;

/**
 * Tracks why incoming packets were recently dropped. A drop is reported only if there was none of its kind within
 * `PROBLEM_RETENTION_MS`.
 */
export class DroppedPackets {
  readonly #report: Report;
  /** The latest drop of each kind, with the number of packets that had been accepted by then. */
  readonly #lastDrops = new Map<DropKind, { problem: PeerProblem; at: number; acceptedCount: number }>();
  #acceptedCount = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  get problems(): PeerProblem[] {
    return [...this.#lastDrops.values()]
      .filter(
        ({ at, acceptedCount }) =>
          performance.now() - at < (this.#acceptedCount > acceptedCount ? RECENT_PROBLEM_MS : PROBLEM_RETENTION_MS),
      )
      .map(({ problem }) => problem);
  }

  recordAccepted(): void {
    this.#acceptedCount++;
  }

  recordDrop(kind: DropKind, problem: PeerProblem): void {
    const at = performance.now();
    const shouldReport = at - (this.#lastDrops.get(kind)?.at ?? -Infinity) >= PROBLEM_RETENTION_MS;
    this.#lastDrops.set(kind, { problem, at, acceptedCount: this.#acceptedCount });
    if (shouldReport) this.#report(new QuorateError(CODES[kind], `${problem.message}; ${problem.remedy}`));
  }
}

/**
 * Describes a value passed to `receive` that is not a valid packet. The message never quotes the value, which may hold
 * secrets.
 */
export function damagedProblem(id: NodeId, value: unknown): PeerProblem {
  const [found, remedy] = describeDamage(value);
  return { reason: 'refused', message: `packets reach ${id} damaged: receive got ${found}`, remedy };
}

function describeDamage(value: unknown): [found: string, remedy: string] {
  const asBytes = 'send Buffer.from(packet) and receive bytes, or use base64 on both sides';
  const readBody = 'pass it the raw bytes; in Express, use express.raw({ type: () => true })';
  if (typeof value === 'string') return ['text instead of bytes', asBytes];
  if (isPromise(value)) return ['a promise instead of bytes', 'await it first'];
  const bytes = asByteArray(value);
  if (bytes === null) {
    const object = Object(value) as { readonly type?: unknown };
    if ('arrayBuffer' in object) return ['a Blob or a request instead of bytes', 'await its arrayBuffer() first'];
    return object.type === 'Buffer' || 0 in object
      ? ['bytes that were turned into JSON', asBytes]
      : ['no bytes', readBody];
  }
  if (bytes.length === 0) return ['no bytes', readBody];
  if (!isPacketFormat(bytes[0]!)) return ['bytes that are not a packet, perhaps its text or JSON', asBytes];
  const remedy = 'pass each packet whole, alone and never as UTF-8 text; if large ones are cut, set maxMessageBytes';
  return [`a packet of ${bytes.length} bytes that was cut or changed`, remedy];
}

/** Describes a packet whose message the codec cannot decode. */
export function unreadableProblem({ from, to, channel }: Packet): PeerProblem {
  const message = `packets of ${from} on channel ${channel} reach ${to} damaged, or in another codec`;
  return { reason: 'refused', message, remedy: 'carry packets unchanged, and give all nodes the same codecs' };
}

/** Describes a packet that exceeds this node's size limit, because its sender has a higher limit. */
export function oversizedProblem({ from, to }: Packet, bytes: number, maxBytes: number): PeerProblem {
  const message = `${to} drops a message of ${bytes} bytes from ${from}, since its limit is ${maxBytes}`;
  return { reason: 'refused', message, remedy: 'give all nodes the same maxMessageBytes' };
}

/** Describes a packet from a cluster other than `localCluster`. */
export function otherClusterProblem({ from, to, cluster = null }: Packet, localCluster: string | null): PeerProblem {
  const message = `${to} of ${describe(localCluster)} drops packets from ${from} of ${describe(cluster)}`;
  const remedy =
    'give each cluster its own topics or addresses, and all its nodes the same option cluster; ' +
    'to name a running cluster, deploy cluster: [null, name], then [name, null], then name';
  return { reason: 'other-cluster', message, remedy };
}

function describe(cluster: string | null): string {
  return cluster === null ? 'a cluster without a name' : `the cluster ${JSON.stringify(cluster)}`;
}
