import type { Codec } from '../core/codec.ts';
import { leaderLogCodec } from './leader-log/message-codec.ts';

/**
 * The codec of Raft messages: entries are copied once and cost a few bytes each. It reads messages in plain MessagePack
 * too. A {@link RaftNode} uses it automatically; pass it to a custom transport that does its own encoding.
 *
 * @returns a codec whose `encode` throws `NotEncodableError` for a value that is not a message, and whose `decode`
 * throws `MalformedError`; validate the decoded value with `parseMessage`
 * @group Inner
 */
export function raftCodec(): Codec {
  return leaderLogCodec();
}
