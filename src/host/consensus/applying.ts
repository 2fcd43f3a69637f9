import type { LogMachineState } from './state.ts';

/** The protocol-specific parts of {@link ApplyRules}. */
export interface ApplyProtocol<Node, Entry> {
  /** The highest index that this member knows to be committed. */
  readonly committedIndex: (node: Node) => number;
  /** Whether another member's snapshot is about to replace the state of the state machine. */
  readonly isInstalling: (node: Node) => boolean;
  /** One batch of committed entries, starting at `index`; `null` if they are not in memory. */
  readonly entriesFrom: (node: Node, index: number) => readonly Entry[] | null;
  /** Asks the host to read entries from the journal, starting at `index`. */
  readonly readFrom: (node: Node, index: number) => void;
  readonly output: (node: Node, value: { type: 'apply'; entries: readonly Entry[] }) => void;
}

/**
 * Passes committed entries to the state machine, in order and without gaps, one batch at a time. `state.applying` is
 * the last index passed to the state machine, and `state.lastApplied` the last index that it has finished applying.
 */
export class ApplyRules<Node extends { readonly state: LogMachineState }, Entry extends { readonly index: number }> {
  readonly #protocol: ApplyProtocol<Node, Entry>;

  constructor(protocol: ApplyProtocol<Node, Entry>) {
    this.#protocol = protocol;
  }

  /** Passes on the next batch, if the state machine has applied the previous batch. */
  advance(node: Node): void {
    const { state } = node;
    const { isInstalling, entriesFrom, readFrom } = this.#protocol;
    if (state.applying !== state.lastApplied || state.readingForApply || isInstalling(node)) return;
    const entries = entriesFrom(node, state.applying + 1);
    if (entries !== null) return this.#emitBatch(node, entries);
    state.readingForApply = true;
    readFrom(node, state.applying + 1);
  }

  /** Handles the entries that the host has read from the journal. */
  read(node: Node, entries: readonly Entry[]): void {
    const { state } = node;
    const { committedIndex, isInstalling } = this.#protocol;
    state.readingForApply = false;
    if (isInstalling(node)) return;
    const next = entries.filter(({ index }) => index > state.applying && index <= committedIndex(node));
    if (next[0]?.index === state.applying + 1) this.#emitBatch(node, next);
  }

  #emitBatch(node: Node, entries: readonly Entry[]): void {
    node.state.applying = entries[entries.length - 1]!.index;
    this.#protocol.output(node, { type: 'apply', entries });
  }

  /** The state machine has applied everything up to `index`. */
  applied({ state }: Node, index: number): void {
    if (index > state.lastApplied && index <= state.applying) state.lastApplied = index;
  }
}
