/**
 * What this version can do beyond the first one, as transports announce it when they greet a peer, see `features` of `PeerStatus`.
 * A newer form of a message or a log entry is used only between nodes that all name its feature, so that servers can be upgraded
 * one at a time. A transport of your own that has a greeting announces these, too.
 *
 * `first-command`: knows commands with which new logs begin. `state-updates`: knows logs of states that hold what commands did.
 * `leader-news`: tells clients of a new leader.
 */
export const FEATURES: readonly string[] = ['first-command', 'state-updates', 'leader-news'];
