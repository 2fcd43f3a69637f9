import type { Codec } from '../../core/codec.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { ReportOptions } from '../../core/report.ts';
import { checkClusterName } from '../cluster-name.ts';
import type { Codecs } from '../codec-port.ts';
import { checkAddresses, resolveCodecs, checkReports, type Reports } from '../options.ts';

/** Where a packet goes. */
export interface Destination {
  readonly id: NodeId;
  /**
   * The address from `addresses` or `setAddress`, or else from that node's last packet. Empty if nodes have no
   * `address`.
   */
  readonly address: string;
}

/** Options of {@link createTransport}. */
export interface CustomTransportOptions extends ReportOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /**
   * The name of the cluster. Each packet carries it, and packets with another name or with none are dropped and
   * reported. So clusters that share a broker cannot mix their data. Give it to all nodes and clients.
   *
   * In a list, the first name is sent and all are accepted; `null` stands for no name. To add a name to a running
   * cluster, restart its servers one at a time, in three rounds: with `[null, 'live']`, with `['live', null]`, and with
   * `'live'`.
   *
   * @defaultValue none: packets carry no name, and those with a name are dropped
   */
  readonly cluster?: string | readonly (string | null)[] | undefined;
  /**
   * Delivers a packet to `receive` on another node. It may lose, duplicate or reorder packets, but must not change
   * them. If it returns a promise, the packet counts as queued until that settles, for 15 s at most. Only then can
   * the transport pace bulk data, so that heartbeats do not wait behind it.
   *
   * A send fails if it throws, rejects, or returns an HTTP response with a status of 300 or more, whose body is then
   * released. Other results are ignored, except that the socket of an unread `node:http` response is freed. A failure
   * shows in `dropped` and `problem` of the peer in `status()`. The first of consecutive failures also goes to `onError`
   * or `log`, unless it is temporary: a network error, or the status 408, 429, 502, 503 or 504.
   *
   * If a large packet fails while small ones pass, that peer gets smaller packets. A temporary status does not count.
   * A limit below 3000 bytes is not detected, and needs `maxMessageBytes`.
   */
  readonly send: (packet: Uint8Array<ArrayBuffer>, to: Destination) => unknown;
  /**
   * Where others reach this node, in any form that `send` understands. @defaultValue none: `send` finds nodes by their
   * ids
   */
  readonly address?: string;
  /**
   * The addresses of other nodes. A cluster node that uses this transport adds its members' addresses itself.
   * They replace these, until you call `setAddress`.
   *
   * @defaultValue none
   */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  /** Called when the transport closes, to release whatever carries the packets. @defaultValue none */
  readonly close?: () => unknown;
  /**
   * The largest message, in bytes, the same on all nodes. Replicated logs keep 4096 bytes for their own fields, and refuse
   * a larger command with `too-large`.
   *
   * Setting it also says that the carrier takes such a message in one packet, which is less than 1000 bytes larger.
   * Set it if the carrier drops large packets silently, or takes less than 3000 bytes.
   *
   * @defaultValue 8 MiB, sent in packets of at most 75 kB
   */
  readonly maxMessageBytes?: number;
  /**
   * How much may be queued for each peer, in bytes; each message counts as at least 4 KiB. A channel may use a sixteenth
   * of it even while other channels have filled the queue.
   *
   * @defaultValue 16 MiB
   */
  readonly maxQueuedBytes?: number;
  /** Turns messages into bytes. @defaultValue `messagePackCodec()` */
  readonly codec?: Codec;
  /**
   * Codecs for individual channels, by channel name. Use them for channels on which `codec` is too slow.
   *
   * @defaultValue none
   */
  readonly codecs?: Readonly<Record<string, Codec>>;
}

/** Holds a chunk of 64 KiB with its envelope. Even as base64, it fits the 100 kB that Express takes by default. */
const MAX_WHOLE_BYTES = 72 * 1024;

const KEYS = 'id cluster send address addresses close maxMessageBytes maxQueuedBytes codec codecs onError log';

/** Validated {@link CustomTransportOptions}, with defaults filled in. */
export interface CheckedOptions
  extends
    Codecs,
    Reports<unknown>,
    Required<Pick<CustomTransportOptions, 'id' | 'send' | 'close' | 'maxMessageBytes' | 'maxQueuedBytes'>> {
  /** The cluster names accepted on incoming packets (`null` for no name). Outgoing packets carry the first name. */
  readonly clusters: readonly (string | null)[];
  /** The largest message that is sent in one packet. */
  readonly maxWholeBytes: number;
  readonly address: string | null;
  readonly addresses: ReadonlyMap<NodeId, string>;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkCustomOptions(options: CustomTransportOptions): CheckedOptions {
  const { send, address, close = () => {} } = options;
  checkOptionKeys('createTransport', options, KEYS);
  const id = checkNodeId('id', options.id);
  return {
    ...resolveCodecs(options),
    ...checkReports(options),
    id,
    clusters: checkClusters(options.cluster ?? null),
    send,
    close,
    address: address === undefined ? null : checkAddress('address', address),
    addresses: checkAddresses(id, options.addresses, checkAddress),
    maxMessageBytes: checkNumber('maxMessageBytes', options.maxMessageBytes ?? 8 << 20, { min: 1 }),
    maxWholeBytes: options.maxMessageBytes ?? MAX_WHOLE_BYTES,
    maxQueuedBytes: checkNumber('maxQueuedBytes', options.maxQueuedBytes ?? 16 << 20, { min: 1 }),
  };
}

function checkClusters(cluster: unknown): (string | null)[] {
  const names: unknown[] = Array.isArray(cluster) && cluster.length > 0 ? cluster : [cluster];
  return names.map((name) => (name === null ? null : checkClusterName(name)));
}

/** Validates the address of a node. @throws InvalidOptionError */
export function checkAddress(option: string, address: unknown): string {
  if (typeof address === 'string' && /^[\x20-\x7e]{1,255}$/.test(address)) return address;
  throw new InvalidOptionError(option, address, '1 to 255 printable ASCII characters that send understands');
}
