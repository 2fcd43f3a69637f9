import type { Codec } from '../../core/codec.ts';
import { InvalidOptionError, type QuorateError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { LogOptions, ReportOptions } from '../../core/report.ts';
import { checkClusterName } from '../cluster-name.ts';
import type { Codecs } from '../codec-port.ts';
import { resolveCodecs, checkReports, type Reports } from '../options.ts';
import type { MessagePortLike } from './message-port.ts';

/** Options of `openPortTransport`. */
export interface PortTransportOptions extends ReportOptions {
  /** The id of this node. */
  readonly id: NodeId;
  /** The name of the cluster, 1 to 255 bytes as UTF-8. Nodes of different clusters refuse each other. */
  readonly cluster: string;
  /** One port per peer; that peer holds the other end. See `connect` of {@link PortTransport}. @defaultValue none */
  readonly ports?: Readonly<Record<NodeId, MessagePortLike>>;
  /** Turns messages into bytes. Both sides must use the same codec. @defaultValue `messagePackCodec()` */
  readonly codec?: Codec;
  /**
   * Codecs for individual channels, by channel name. Use them for channels on which `codec` is too slow.
   *
   * @defaultValue none
   */
  readonly codecs?: Readonly<Record<string, Codec>>;
  /**
   * The largest message accepted and sent, encoded, in bytes.
   *
   * @defaultValue 8 MiB, as in the TCP transport
   */
  readonly maxMessageBytes?: number;
  /**
   * How many bytes may be queued for one peer, in the transport and in the port together. Further messages are dropped
   * and counted. A port by itself has no limit.
   *
   * @defaultValue 16 MiB or twice `maxMessageBytes`, whichever is larger
   */
  readonly maxQueuedBytes?: number;
  /** Called for each refused port. Use it only for logging. @defaultValue none: the error goes to `onError` or `log` */
  readonly onConnectionProblem?: (error: QuorateError) => void;
}

const KEYS = 'id cluster ports codec codecs maxMessageBytes maxQueuedBytes onConnectionProblem onError log';

/** Validated {@link PortTransportOptions}, with defaults filled in. */
export interface CheckedOptions extends Codecs, Reports, LogOptions {
  readonly id: NodeId;
  readonly cluster: string;
  readonly ports: ReadonlyMap<NodeId, MessagePortLike>;
  readonly maxMessageBytes: number;
  readonly maxQueuedBytes: number;
}

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
export function checkPortOptions(options: PortTransportOptions): CheckedOptions {
  checkOptionKeys('openPortTransport', options, KEYS);
  const id = checkNodeId('id', options.id);
  const maxMessageBytes = checkNumber('maxMessageBytes', options.maxMessageBytes ?? 8 << 20, { min: 64, max: 1 << 30 });
  return {
    id,
    cluster: checkClusterName(options.cluster),
    ports: checkPorts(id, options.ports ?? {}),
    ...resolveCodecs(options),
    log: options.log,
    maxMessageBytes,
    // Must hold one maximum-size message, plus its channel name.
    maxQueuedBytes: checkNumber('maxQueuedBytes', options.maxQueuedBytes ?? Math.max(16 << 20, 2 * maxMessageBytes), {
      min: maxMessageBytes + 256,
    }),
    ...checkReports(options, options.onConnectionProblem),
  };
}

function checkPorts(localId: NodeId, ports: Readonly<Record<NodeId, MessagePortLike>>): Map<NodeId, MessagePortLike> {
  const checked = new Map<NodeId, MessagePortLike>();
  for (const [id, port] of Object.entries(ports)) {
    if (checkNodeId('ports', id) === localId)
      throw new InvalidOptionError(`ports.${id}`, port, 'left out, since that id is this node');
    checked.set(id, port);
  }
  return checked;
}
