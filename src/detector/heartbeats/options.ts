import { InvalidOptionError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { formatGpid, type Gpid, type WithGpidOrText } from '../../id/gpid.ts';
import type { FailureDetector } from '../failure-detector.ts';
import { FixedTimeout } from '../fixed-timeout.ts';
import { MAX_INTERVAL_MS } from './messages.ts';

/** Options for sending and watching heartbeats, shared by `Heartbeats` and `HeartbeatMachine`. */
export interface HeartbeatOptions {
  /**
   * The global process id, which identifies this incarnation ("run") of the process in each heartbeat. Use
   * `localGpid()` from `quorate/id/node`.
   */
  readonly gpid: Gpid;
  /**
   * How often this process sends a heartbeat, in milliseconds, from 1 to a day. Heartbeat i is due i intervals after
   * the start.
   *
   * @defaultValue 1000: failures are noticed within seconds, at little cost
   */
  readonly intervalMs?: number;
  /**
   * Withholds heartbeats when `progress` has not been called for this many milliseconds. Use it for work that can hang
   * while timers still fire. A blocked event loop stops heartbeats anyway.
   *
   * @defaultValue none
   */
  readonly progressTimeoutMs?: number;
  /**
   * Creates the failure detector for a run of a peer, at its first heartbeat and when a pause has shifted its
   * schedule. `intervalMs` is the interval that the peer announces. Equal arguments must give equal detectors.
   *
   * @defaultValue a `FixedTimeout` of five of the peer's intervals, which tolerates four missed heartbeats in a row and
   * uses little memory
   */
  readonly detector?: (peer: NodeId, intervalMs: number) => FailureDetector;
  /**
   * How long to wait for a newly watched peer's first heartbeat before suspecting it, in milliseconds. Meanwhile,
   * the peer is asked for one, so this may be shorter than the peer's interval.
   *
   * @defaultValue 10000, or ten intervals if that is longer. This gives the peer time to start and to connect
   */
  readonly firstHeartbeatMs?: number;
  /**
   * Whether to watch every peer that sends heartbeats. A peer not passed to `watch` is forgotten a day after it is
   * gone, or sooner if `maxPeers` is reached and another peer needs the slot.
   *
   * @defaultValue `false`: only peers passed to `watch`
   */
  readonly watchAll?: boolean;
  /**
   * The maximum number of peers to watch, and to send heartbeats to.
   *
   * @defaultValue 100000. At one heartbeat a second, that many peers use 5 % of a core, not counting the transport
   */
  readonly maxPeers?: number;
  /**
   * Whether to suspect a trusted peer as soon as its connection is lost. Its next heartbeat clears the suspicion. A
   * connection that a transport ends on its own timeout does not count: the detector judges a silent peer.
   *
   * @defaultValue `true`: a live process rarely loses a connection, and a killed process's connections are closed
   */
  readonly suspectOnDisconnect?: boolean;
  /**
   * How late a timer may fire before this process considers itself paused, in milliseconds. It does not suspect peers
   * for heartbeats missed during a pause.
   *
   * @defaultValue the value of `intervalMs`. A peer with a shorter interval is also excused when a timer is late by
   * more than that interval, without a `paused` event
   */
  readonly pauseToleranceMs?: number;
}

/**
 * What a host tells its `HeartbeatMachine` about the transport. On a busy connection, heartbeats wait behind other
 * messages, so the machine counts those messages as signs of life.
 *
 * @group Machine
 */
export interface HeartbeatLinkStatus {
  /** Whether the transport delivers messages in order, so that other messages can delay a heartbeat. */
  readonly isOrdered: boolean;
  /** The number of messages received from a peer on all channels; 0 if the transport does not count them. */
  receivedFrom(peer: NodeId, now: number): number;
}

/** {@link HeartbeatOptions}, validated and with defaults applied. */
export interface ResolvedHeartbeatOptions extends Required<Omit<HeartbeatOptions, 'gpid'>> {
  /** The gpid as a string, which identifies this incarnation. */
  readonly run: string;
  /** Whether `pauseToleranceMs` was given, and so applies to all peers. */
  readonly hasPauseTolerance: boolean;
}

/** Validates the options, and applies their defaults. @throws InvalidOptionError */
export function resolveOptions(options: WithGpidOrText<HeartbeatOptions>): ResolvedHeartbeatOptions {
  const { gpid, intervalMs = 1000, progressTimeoutMs } = options;
  checkNumber('intervalMs', intervalMs, { min: 1, max: MAX_INTERVAL_MS, integer: false });
  const { firstHeartbeatMs = Math.max(10_000, 10 * intervalMs), pauseToleranceMs = intervalMs } = options;
  const { detector = defaultDetector } = options;
  const duration = { min: 0.001, integer: false };
  return {
    run: formatGpid(gpid),
    intervalMs,
    progressTimeoutMs:
      progressTimeoutMs === undefined ? Infinity : checkNumber('progressTimeoutMs', progressTimeoutMs, duration),
    detector: (peer, ms) => checkDetector(detector(peer, ms)),
    firstHeartbeatMs: checkNumber('firstHeartbeatMs', firstHeartbeatMs, duration),
    watchAll: options.watchAll ?? false,
    maxPeers: checkNumber('maxPeers', options.maxPeers ?? 100_000, { min: 1, max: 2 ** 24 }),
    suspectOnDisconnect: options.suspectOnDisconnect ?? true,
    hasPauseTolerance: options.pauseToleranceMs !== undefined,
    pauseToleranceMs: checkNumber('pauseToleranceMs', pauseToleranceMs, duration),
  };
}

/**
 * Validates the result of the `detector` option. If that function forgot to return, the peer would never be suspected.
 */
function checkDetector(detector: FailureDetector): FailureDetector {
  const { heartbeat, deadline } = Object(detector) as Partial<FailureDetector>;
  if (typeof heartbeat === 'function' && typeof deadline === 'function') return detector;
  throw new InvalidOptionError('the result of detector()', detector, 'a failure detector, such as new NormalPhi()');
}

function defaultDetector(_peer: NodeId, intervalMs: number): FailureDetector {
  return new FixedTimeout({ timeoutMs: 5 * intervalMs });
}
