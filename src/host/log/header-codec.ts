import { messagePackCodec } from '../../codec/index.js';
import { MalformedError, type Journal, type JournalRecord } from '../../core/index.js';
import { replayGroup } from '../driver/replay-group.js';
import { encodeHeader, headerOf, openSnapshot } from './snapshot-header.js';
import { restoreFrom, type StateMachine } from './state-machine.js';

const codec = /* @__PURE__ */ messagePackCodec();

/** What the snapshots of a protocol begin with, as MessagePack. */
export class HeaderCodec<Header> {
  readonly #protocol: string;
  readonly #parse: (value: unknown) => Header | undefined;

  /** @param protocol - for messages */
  constructor(protocol: string, parse: (value: unknown) => Header | undefined) {
    this.#protocol = protocol;
    this.#parse = parse;
  }

  encode(header: Header): Uint8Array {
    return encodeHeader(codec.encode(header));
  }

  /** The header at the beginning of a snapshot; `undefined` while it is incomplete. @throws MalformedError when it is none */
  decode(bytes: Uint8Array): Header | undefined {
    const header = headerOf(bytes);
    return header && this.#read(header);
  }

  /**
   * Takes a snapshot apart: its header, and the bytes of the state machine behind it.
   *
   * @throws MalformedError when it does not begin with a header
   */
  async open(chunks: AsyncIterable<Uint8Array>): Promise<{ header: Header; rest: AsyncIterable<Uint8Array> }> {
    const { header, rest } = await openSnapshot(chunks);
    return { header: this.#read(header), rest };
  }

  #read(bytes: Uint8Array): Header {
    const header = this.#parse(codec.decode(bytes));
    if (header !== undefined) return header;
    throw new MalformedError(`the snapshot does not begin with a header of ${this.#protocol}`);
  }
}

/** What a log is brought back from, and into. */
export interface RecoveryOptions<Header> {
  readonly journal: Journal;
  readonly group: string;
  readonly stateMachine: StateMachine;
  readonly headers: HeaderCodec<Header>;
  /** Folds the header of the checkpoint in, which comes before the records. */
  readonly replaySnapshot: (header: Header) => void;
  readonly replay: (record: JournalRecord) => void;
}

/**
 * Replays what the journal holds of a log, and brings the state machine to where the checkpoint was taken; what follows in the log
 * is applied once it is known to be committed.
 */
export async function recoverLog<Header>(options: RecoveryOptions<Header>): Promise<void> {
  const { journal, group, stateMachine, headers, replaySnapshot, replay } = options;
  await replayGroup(journal, group, replay, async (chunks) => {
    const { header, rest } = await headers.open(chunks);
    replaySnapshot(header);
    await restoreFrom(stateMachine, rest);
  });
}
