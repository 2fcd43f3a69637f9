/**
 * The protocol features added since the first version of this library. Transports announce them in their handshake: see
 * `features` of `PeerStatus`. A newer format of a message or log entry is used only between nodes that all list its
 * feature, so that servers can be upgraded one at a time. If a custom transport has a handshake, announce these too.
 *
 * - `first-command`: the node understands the command with which a new log begins.
 * - `state-updates`: the node understands state logs whose entries hold the changes that commands made.
 * - `leader-news`: the node tells clients about a new leader.
 * - `streams-2`: the node understands encrypted records of streams, and more than 1,000 streams.
 * - `migration-turns`: if another member fails to migrate a replicated state, this node tries its own migration.
 */
export const FEATURES: readonly string[] = [
  'first-command',
  'state-updates',
  'leader-news',
  'streams-2',
  'migration-turns',
];
