/** The option that lets any member of a replicated log take any call. */
export interface ForwardOptions {
  /**
   * Whether `propose` and `changeMembers` work on this node while it is a follower, by forwarding to the leader. They
   * and `read` then also wait through an election, for up to `callTimeoutMs`. A proposal that was certainly not applied
   * goes to the next leader, possibly after later proposals. A proposal that may have been applied is never sent again,
   * and rejects with the outcome `unknown`; a session retries it safely. A removed member refuses with `not-leader`.
   *
   * A forwarded proposal resolves once the follower has applied it, with the result from its own state machine. Once the
   * leader has confirmed the commit, the call times out only if the follower has no leader for six times
   * `callTimeoutMs`. If the follower receives the command inside a snapshot, or is removed, the call resolves with the
   * leader's result. That needs plain data of up to 1 KiB; otherwise the call rejects with `proposal-lost`.
   *
   * A follower sends only as much as its link to the leader can carry. Further proposals wait in order. One rejects with
   * `timeout` and the outcome `failed` once too little of its `callTimeoutMs` is left for a commit.
   * @defaultValue `false`: a follower refuses with `not-leader`, and names the leader
   */
  readonly forwardProposals?: boolean;
}
