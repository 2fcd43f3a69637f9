import { allocateBytes } from '../../../base/core/bytes.js';
import type { CommittedCommand } from '../../log/state-machine.js';

/*
 * Each command in a log of calls stands behind the time of the member that proposed it: a byte for the format, and six for
 * milliseconds since the Unix epoch. Clients, whose clocks are anybody's, have no part in it.
 */
const FORMAT = 1;
const STAMP_BYTES = 7;
const LATEST_MS = 2 ** 48 - 1;

/** A command as it goes into the log. */
export function stamped(command: Uint8Array, timeMs: number): Uint8Array {
  const bytes = allocateBytes(STAMP_BYTES + command.length);
  const time = Math.min(Math.max(Math.floor(timeMs), 0), LATEST_MS);
  const [high, low] = [Math.floor(time / 2 ** 32), time >>> 0];
  bytes[0] = FORMAT;
  bytes[1] = high >> 8;
  bytes[2] = high;
  for (let at = 3; at < STAMP_BYTES; at++) bytes[at] = low >>> (8 * (STAMP_BYTES - 1 - at));
  bytes.set(command, STAMP_BYTES);
  return bytes;
}

/** Where the command begins behind its stamp; at the end of the bytes when there is no stamp. */
export function startOfCommand(bytes: Uint8Array): number {
  return bytes[0] === FORMAT && bytes.length >= STAMP_BYTES ? STAMP_BYTES : bytes.length;
}

function timeOf(bytes: Uint8Array): number {
  if (bytes[0] !== FORMAT || bytes.length < STAMP_BYTES) return 0;
  let time = 0;
  for (let at = 1; at < STAMP_BYTES; at++) time = 256 * time + bytes[at]!;
  return time;
}

/** The stamps of the commands that are being applied: what stands between the log and the state may leave some out. */
export class Stamps {
  #commands: readonly CommittedCommand[] = [];
  #next = 0;

  /** These are applied now, or a part of them, in this order. */
  begin(commands: readonly CommittedCommand[]): void {
    this.#commands = commands;
    this.#next = 0;
  }

  /** The stamp of the command at an index. */
  at(index: number): number {
    while (this.#commands[this.#next]!.index < index) this.#next++;
    return timeOf(this.#commands[this.#next]!.data);
  }
}
