import type { Codec } from '../../../base/core/codec.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkNodeId, type NodeId } from '../../../base/core/node-id.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import type { ReportOptions } from '../../../base/core/report.js';
import type { Codecs } from '../codec-port.js';
import { checkAddresses, checkCodecs, checkReports, type Reports } from '../options.js';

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
   * Delivers a packet to `receive` on another node. It may lose, duplicate or reorder packets, but must not change
   * them. If it returns a promise, the packet counts as queued until that settles, so give it a timeout. Its errors
   * show in `status()`. The first of several consecutive failures also goes to `onError` or `log`, unless it is a
   * temporary network error.
   */
  readonly send: (packet: Uint8Array<ArrayBuffer>, to: Destination) => unknown;
  /** Where others reach this node, in any form that `send` understands. @defaultValue none: `send` finds nodes by their ids */
  readonly address?: string;
  /**
   * The addresses of other nodes. A cluster node that uses this transport adds its members' addresses itself.
   *
   * @defaultValue none
   */
  readonly addresses?: Readonly<Record<NodeId, string>>;
  /** Called when the transport closes, to release whatever carries the packets. @defaultValue none */
  readonly close?: () => unknown;
  /** The largest message, in bytes; a packet is up to 600 bytes larger than its message. @defaultValue 8 MiB */
  readonly maxMessageBytes?: number;
  /** How much may be queued for each peer, in bytes; each packet counts as at least 4 KiB. @defaultValue 16 MiB */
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

const KEYS = 'id send address addresses close maxMessageBytes maxQueuedBytes codec codecs onError log';

/** {@link CustomTransportOptions}, checked and complete. */
export interface CheckedOptions
  extends
    Codecs,
    Reports<unknown>,
    Required<Pick<CustomTransportOptions, 'id' | 'send' | 'close' | 'maxMessageBytes' | 'maxQueuedBytes'>> {
  readonly address: string | null;
  readonly addresses: ReadonlyMap<NodeId, string>;
}

/** @throws InvalidOptionError */
export function checkCustomOptions(options: CustomTransportOptions): CheckedOptions {
  const { send, address, close = () => {} } = checkOptions('options', options);
  checkOptionKeys('createTransport', options, KEYS);
  const id = checkNodeId('id', options.id);
  return {
    ...checkCodecs(options),
    ...checkReports(options),
    id,
    send: checkFunction('send', send),
    close: checkFunction('close', close),
    address: address === undefined ? null : checkAddress('address', address),
    addresses: checkAddresses(id, options.addresses, checkAddress),
    maxMessageBytes: checkNumber('maxMessageBytes', options.maxMessageBytes ?? 8 << 20, { min: 1 }),
    maxQueuedBytes: checkNumber('maxQueuedBytes', options.maxQueuedBytes ?? 16 << 20, { min: 1 }),
  };
}

/** @throws InvalidOptionError */
export function checkAddress(option: string, address: unknown): string {
  if (typeof address === 'string' && /^[\x20-\x7e]{1,255}$/.test(address)) return address;
  throw new InvalidOptionError(option, address, '1 to 255 printable ASCII characters that send understands');
}
