import type { Entry, RaftCommand, RaftRecord, RaftState } from 'quorate/raft/core';
import type { SimulatedHost } from 'quorate/testing';

/** A server's application state: a single value set by log entries. */
export interface Application {
  value: number;
}

/** A simulated server. */
export type Server = SimulatedHost<RaftCommand, RaftRecord, RaftState, Application, null>;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The command that sets the value. */
export function commandOf(value: number): Uint8Array {
  return encoder.encode(String(value));
}

/** The value that an entry sets; `null` if the entry is not a command. */
export function valueOf(entry: Entry): number | null {
  return entry.type === 'command' ? Number(decoder.decode(entry.data)) : null;
}
