import { allocateBytes } from '../../../core/bytes.ts';
import type { CommittedCommand } from '../../../host/log/state-machine.ts';

/*
 * Where every member runs every command, all must see the same time. So each logged command is prefixed with the
 * proposing member's time: one format byte, and six bytes of milliseconds since the Unix epoch. The clocks of clients
 * are not trusted.
 */
const FORMAT = 1;
const STAMP_BYTES = 7;
const MAX_TIME_MS = 2 ** 48 - 1;

/** Prefixes a command with its timestamp. */
export function withTimestamp(command: Uint8Array, timeMs: number): Uint8Array {
  const bytes = allocateBytes(STAMP_BYTES + command.length);
  const time = Math.min(Math.max(Math.floor(timeMs), 0), MAX_TIME_MS);
  const [high, low] = [Math.floor(time / 2 ** 32), time >>> 0];
  bytes[0] = FORMAT;
  bytes[1] = high >> 8;
  bytes[2] = high;
  for (let at = 3; at < STAMP_BYTES; at++) bytes[at] = low >>> (8 * (STAMP_BYTES - 1 - at));
  bytes.set(command, STAMP_BYTES);
  return bytes;
}

/** The offset of the command after its stamp; `bytes.length` if there is no valid stamp. */
export function startOfCommand(bytes: Uint8Array): number {
  return bytes[0] === FORMAT && bytes.length >= STAMP_BYTES ? STAMP_BYTES : bytes.length;
}

function timeOf(bytes: Uint8Array): number {
  if (bytes[0] !== FORMAT || bytes.length < STAMP_BYTES) return 0;
  let time = 0;
  for (let at = 1; at < STAMP_BYTES; at++) time = 256 * time + bytes[at]!;
  return time;
}

/**
 * Looks up the stamps of the commands being applied. The layers between the log and the state may skip some commands.
 */
export class Stamps {
  #commands: readonly CommittedCommand[] = [];
  #next = 0;

  /** Sets the commands that are about to be applied, in order. */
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
