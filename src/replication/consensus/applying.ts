import type { LogMachineState } from './state.js';

/** What a protocol does in its own way. */
export interface ApplyProtocol<Node, Entry> {
  /** Up to where this member knows the log to be committed. */
  readonly committedIndex: (node: Node) => number;
  /** Whether a snapshot of another member is about to replace what the state machine has. */
  readonly isInstalling: (node: Node) => boolean;
  /** Committed entries from this one on, as many as are handed over at once; `null` when they are not in memory. */
  readonly entriesFrom: (node: Node, index: number) => readonly Entry[] | null;
  /** Has the host read them from the journal. */
  readonly readFrom: (node: Node, index: number) => void;
  readonly output: (node: Node, value: { type: 'apply'; entries: readonly Entry[] }) => void;
}

/** Hands what is committed to the state machine, in order and without gaps, one batch at a time. */
export class ApplyRules<Node extends { readonly state: LogMachineState }, Entry extends { readonly index: number }> {
  readonly #protocol: ApplyProtocol<Node, Entry>;

  constructor(protocol: ApplyProtocol<Node, Entry>) {
    this.#protocol = protocol;
  }

  /** Hands the next batch over, if the state machine has applied the one before. */
  advance(node: Node): void {
    const { state } = node;
    const { isInstalling, entriesFrom, readFrom } = this.#protocol;
    if (state.applying !== state.lastApplied || state.readingForApply || isInstalling(node)) return;
    const entries = entriesFrom(node, state.applying + 1);
    if (entries !== null) return this.#handOver(node, entries);
    state.readingForApply = true;
    readFrom(node, state.applying + 1);
  }

  /** Entries came from the journal. */
  read(node: Node, entries: readonly Entry[]): void {
    const { state } = node;
    const { committedIndex, isInstalling } = this.#protocol;
    state.readingForApply = false;
    if (isInstalling(node)) return;
    const next = entries.filter(({ index }) => index > state.applying && index <= committedIndex(node));
    if (next[0]?.index === state.applying + 1) this.#handOver(node, next);
  }

  #handOver(node: Node, entries: readonly Entry[]): void {
    node.state.applying = entries[entries.length - 1]!.index;
    this.#protocol.output(node, { type: 'apply', entries });
  }

  /** The state machine has applied everything up to `index`. */
  applied({ state }: Node, index: number): void {
    if (index > state.lastApplied && index <= state.applying) state.lastApplied = index;
  }
}
