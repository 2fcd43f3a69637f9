/**
 * Helpers for opening a node of a group (one cluster among those that share a transport and a journal): the group's
 * name, the identity that ties a journal to its member, and message size limits.
 */
import { crc32 } from '../../core/crc32.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { systemSeed } from '../../core/system.ts';
import type { Channel } from '../../core/transport.ts';
import { encoder } from '../../core/utf8.ts';

const GROUP_NAME = /^[\x21-\x7e]{1,64}$/;

/**
 * Validates a group name, which names both the nodes' channel and their group in the journal.
 *
 * @throws InvalidOptionError
 */
export function checkGroup(group: unknown): string {
  if (typeof group === 'string' && GROUP_NAME.test(group)) return group;
  throw new InvalidOptionError('group', group, '1 to 64 printable ASCII characters without spaces');
}

/**
 * Returns the name of an additional channel of a group, as `group/purpose`. If that exceeds 64 characters, the group
 * name is truncated, and a checksum keeps it distinct.
 */
export function groupChannelName(group: string, purpose: string): string {
  const name = `${group}/${purpose}`;
  if (name.length <= 64) return name;
  const suffix = `~${checksumOf(checkGroup(group))}/${purpose}`;
  return group.slice(0, 64 - suffix.length) + suffix;
}

/**
 * Returns a new, unique journal identity: 96 random bits.
 *
 * @param member - the journal's member; if given, the identity ends with a checksum of this id
 */
export function newIdentity(member?: NodeId): string {
  const random = Array.from({ length: 3 }, () => hex(systemSeed())).join('');
  return member === undefined ? random : random + checksumOf(member);
}

/**
 * Refuses the journal of another member. If two members used the same journal, its votes would count twice.
 *
 * @throws QuorateError with code `journal-mismatch`
 */
export function requireJournalOwner(identity: string | null, member: NodeId): void {
  // An identity is 24 random hexadecimal digits, optionally followed by the checksum of its member's id.
  const owner = identity?.slice(24) ?? '';
  if (owner !== '' && owner !== checksumOf(member)) throw foreignJournalError(member);
}

/** The error for a journal that belongs to another member. */
export function foreignJournalError(member: NodeId): QuorateError {
  const remedy = 'give each member a journal of its own; if this member lost its journal, replace it with a new member';
  return new QuorateError('journal-mismatch', `the journal belongs to another member, not to ${member}; ${remedy}`);
}

/** The CRC-32 of a string, as eight hexadecimal digits. */
export function checksumOf(text: string): string {
  return hex(crc32(encoder.encode(text)));
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}

/** The bytes reserved in a message for everything but the payload. */
const ENVELOPE_BYTES = 4096;

/**
 * The largest payload of a message on a channel, in bytes.
 *
 * @param to - the receivers. The size limit of each connected receiver applies too. Default: only the limit of this
 * node applies
 */
export function maxPayloadBytes(channel: Channel, to: readonly NodeId[] = []): number {
  let maxBytes = channel.supports.maxBytes;
  for (const id of to) maxBytes = Math.min(maxBytes, channel.maxBytesTo?.(id) ?? maxBytes);
  return maxBytes - ENVELOPE_BYTES;
}

/**
 * The target size of batches and chunks for a peer. It falls below the peer's declared limit once a message has been
 * rejected in transit as too large.
 */
export function advisedPayloadBytes(channel: Channel, to: NodeId): number {
  return Math.min(maxPayloadBytes(channel, [to]), (channel.advisedBytesTo?.(to) ?? Infinity) - ENVELOPE_BYTES);
}

/** Describes, for an error message, which node has the lowest message size limit and which option sets it. */
export function describeSizeLimit(channel: Channel, to: readonly NodeId[] = []): string {
  const maxBytes = maxPayloadBytes(channel, to);
  const member = maxBytes < maxPayloadBytes(channel) && to.find((id) => maxPayloadBytes(channel, [id]) === maxBytes);
  const subject = member === false || member === undefined ? 'a message of this node' : `a message to ${member}`;
  return `${subject}, whose transport sets the limit (maxFrameBytes over TCP and WebSocket, else maxMessageBytes)`;
}

/**
 * Returns the user's value of a size option, or else the default, capped to fit into one message.
 *
 * @param resolved - the checked options, with their usual defaults
 * @param maxBytes - the largest payload of a message, in bytes
 * @throws InvalidOptionError if the user's value does not fit, or if a message has no room for any payload
 */
export function resolveSizeOption<Option extends string>(
  option: Option,
  options: { readonly [Name in NoInfer<Option>]?: number },
  resolved: Readonly<Record<NoInfer<Option>, number>>,
  maxBytes: number,
): number {
  if (maxBytes < 1) {
    const remedy = `raise maxMessageBytes of the transport (maxFrameBytes over TCP and WebSocket, maxDatagramBytes over UDP) by more than ${-maxBytes}`;
    throw new InvalidOptionError(
      option,
      resolved[option],
      `a size that fits into one message, but none does; ${remedy}`,
    );
  }
  const bytes = options[option] ?? Math.min(resolved[option], maxBytes);
  if (bytes <= maxBytes) return bytes;
  throw new InvalidOptionError(option, bytes, `at most ${maxBytes}, so that it fits into one message`);
}
