/**
 * In phase 1, an acceptor sends a candidate its earlier votes in pages, one per `promised` message, and tracks its
 * progress in `state.promisePaging`. This file limits that traffic. A large page is resent only with backoff, and a
 * candidate that is far behind is ignored, so that a more up-to-date member wins.
 */
import type { NodeId } from '../../core/node-id.ts';
import { ENTRY_OVERHEAD_BYTES } from '../../host/consensus/entry-size.ts';
import { compareBallots } from '../ballot.ts';
import type { Node } from './context.ts';
import { entryBytes } from './entry.ts';
import type { Prepare, Promised } from './messages.ts';
import { isVoter, ownsLastBallot } from './roles.ts';

/** A page of up to this size is cheap enough to send at every request. */
const SMALL_PAGE_BYTES = 2048;

/** How many bytes a slow link is assumed to carry in one election timeout. */
const BYTES_PER_TIMEOUT = 512 * 1024;

/** If a candidate lacks more chosen entries than this, another election is quicker than sending them. */
const MAX_LAG_BYTES = 1024 * 1024;

/**
 * How many bytes of chosen entries a candidate may lack before this node ignores it. If this node has already
 * campaigned and failed, the candidate may be the only member that can reach a quorum. The limit then rises to
 * `maxOpenBytes`, the amount that a new leader can propose at once.
 */
function allowedLag(node: Node, candidate: NodeId, hasCampaigned: boolean): number {
  const { state, options } = node;
  if (candidate === state.leader || !isVoter(node, options.id)) return Infinity;
  return hasCampaigned ? Math.max(options.maxOpenBytes, MAX_LAG_BYTES) : MAX_LAG_BYTES;
}

/** Whether to ignore a candidate because it lacks too many chosen entries. */
export function isFarBehind(node: Node, candidate: NodeId, { ballot, from }: Prepare): boolean {
  const { chosenIndex, measuredLag } = node.state;
  if (from > chosenIndex) return false;
  if (measuredLag && compareBallots(ballot, measuredLag.ballot) === 0) return true;
  const measuredBytes = measuredLag && from <= measuredLag.index ? measuredLag.bytes : 0;
  const bytes = Math.max((chosenIndex + 1 - from) * ENTRY_OVERHEAD_BYTES, measuredBytes);
  return bytes > allowedLag(node, candidate, ownsLastBallot(node));
}

/**
 * Records a page that was sent. The size of entries in the journal is unknown until they are read, so the pages may
 * reveal that the candidate is far behind. This node then campaigns at once.
 */
export function recordPage(node: Node, candidate: NodeId, { ballot, from, votes, next }: Promised): void {
  const { state } = node;
  const paging = (state.promisePaging ??= { start: from, chosenBytes: 0, from: 0, bytes: 0, repeats: null });
  if (from < paging.from) return;
  const isNew = from > paging.from;
  let bytes = 0;
  for (const { entry } of votes) {
    bytes += entryBytes(entry);
    if (isNew && entry.index <= state.chosenIndex) paging.chosenBytes += entryBytes(entry);
  }
  paging.from = from;
  paging.bytes = bytes;
  if (isNew) paging.repeats = null;
  if (bytes > SMALL_PAGE_BYTES) paging.repeats ??= 0;
  if (next === null || next > state.chosenIndex) return;
  if (paging.chosenBytes <= allowedLag(node, candidate, Boolean(state.measuredLag))) return;
  state.measuredLag = { ballot, index: paging.start, bytes: paging.chosenBytes };
  state.timers.election = node.now;
}

/**
 * Counts a request for a page, and returns whether to ignore it because the page may still be in flight. Candidates
 * repeat their request at every heartbeat interval, so the count measures time. A large page is resent after 1, 3, 7,
 * 15, ... waiting periods. A period is one to four election timeouts, depending on the size of the page.
 */
export function isPageInFlight({ state: { promisePaging: paging }, options }: Node, from: number): boolean {
  if (!paging || paging.repeats === null || from > paging.from) return false;
  if (from < paging.from) return true; // a stale request: a later page was already requested
  const periodMs = options.electionTimeoutMs * Math.min(Math.ceil(paging.bytes / BYTES_PER_TIMEOUT), 4);
  const elapsedPeriods = ++paging.repeats / Math.ceil(periodMs / options.heartbeatIntervalMs);
  return !Number.isInteger(Math.log2(elapsedPeriods + 1));
}
