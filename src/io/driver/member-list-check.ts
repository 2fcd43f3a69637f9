import type { NodeId } from '../../base/core/node-id.ts';
import { warn, type LogOptions } from '../../base/core/report.ts';
import { checksumOf } from './group.ts';
import { idsOf, type Member } from './members.ts';

/** The options of a node that a {@link MemberListCheck} reads. */
export interface MemberListCheckOptions extends LogOptions {
  readonly transport: { readonly id: NodeId };
  readonly members: readonly Member[];
  /** The name of the option, if it is not `members`. */
  readonly option?: string;
}

/** Detects that an option differs between members, using a marker on their messages and records. */
export interface OptionCheck {
  mark<Value>(value: Value): Value;
  compare(value: unknown, source: string): void;
}

/**
 * Warns once if the `members` option of a peer differs from this node's, or if this node's option has changed across a
 * restart. To detect this, messages and records carry a checksum of the member ids in the field `$members`.
 * Compatibility: versions up to 0.2.0 ignore it. A mismatch is not an error, since the quorums may still overlap.
 */
export class MemberListCheck {
  readonly #node: MemberListCheckOptions;
  readonly #ids: string;
  readonly #checksum: string;
  readonly #extraCheck: OptionCheck | undefined;
  #hasWarned = false;

  /** @param extraCheck - checks another option on the same messages and records */
  constructor(node: MemberListCheckOptions, extraCheck?: OptionCheck) {
    this.#extraCheck = extraCheck;
    this.#node = node;
    this.#ids = [...idsOf(node.members)].sort().join(', ');
    this.#checksum = checksumOf(this.#ids);
  }

  /** A copy of a message or record, with the checksum. */
  mark<Value>(value: Value): Value {
    return this.#ids === '' ? value : { ...(this.#extraCheck?.mark(value) ?? value), $members: this.#checksum };
  }

  /**
   * Warns if the checksum on a message or stored record differs from this node's. `source` names its origin in the
   * warning.
   */
  compare(value: unknown, source = 'an earlier start'): void {
    this.#extraCheck?.compare(value, source);
    const { $members = this.#checksum } = value as { readonly $members?: unknown };
    if ($members === this.#checksum || this.#ids === '' || this.#hasWarned) return;
    this.#hasWarned = true;
    const problem = `the option ${this.#node.option ?? 'members'} of ${this.#node.transport.id} (${this.#ids}) differs from that of ${source}`;
    const remedy = 'give all members the same list, and if the cluster has no data yet, empty journals';
    warn(this.#node, 'invalid-option', `${problem}, so acknowledged writes can be lost; ${remedy}`);
  }

  /** Adds the checksum to an outgoing message. `ChannelDriver` calls this through its `gate` option. */
  stamp<Message>(_to: NodeId, message: Message): Message {
    return this.mark(message);
  }

  /**
   * Compares the checksum of an incoming message, and always accepts the message. `ChannelDriver` calls this through
   * its `gate` option.
   */
  admits(from: NodeId, _message: unknown, received: unknown): boolean {
    this.compare(received, from);
    return true;
  }
}
