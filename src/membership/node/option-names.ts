import { InvalidOptionError, type OptionNames } from '../../core/index.js';
import { warnOfUnknownOptions } from '../../host/internal.js';
import type { OpenMembershipOptions } from './open.js';

const names: OptionNames<OpenMembershipOptions> = {
  name: true,
  cluster: true,
  seeds: true,
  stopOnSignals: true,
  listen: true,
  secret: true,
  address: true,
  channelName: true,
  clock: true,
  seed: true,
  metadata: true,
  preset: true,
  probeIntervalMs: true,
  probeTimeoutMs: true,
  indirectProbes: true,
  suspicionMultiplier: true,
  maxSuspicionFactor: true,
  suspicionConfirmations: true,
  maxStretch: true,
  stretchTimeout: true,
  gossipIntervalMs: true,
  gossipFanout: true,
  retransmitMultiplier: true,
  syncIntervalMs: true,
  healIntervalMs: true,
  forgetAfterMs: true,
  maxMembers: true,
  maxMessageBytes: true,
  maxConnections: true,
  idleTimeoutMs: true,
  handshakeTimeoutMs: true,
  maxDatagramBytes: true,
  maxLearnedPeers: true,
  receiveBufferBytes: true,
  resolveEveryMs: true,
  heardWithinMs: true,
  onLookupFailed: true,
};

/** Warns of unknown options: programs may pass extra keys. @throws InvalidOptionError for addresses in `seed` */
export function checkMembershipNames(options: OpenMembershipOptions): void {
  const seed: unknown = options.seed;
  if (typeof seed === 'string' || Array.isArray(seed))
    throw new InvalidOptionError('seed', seed, 'a number; for addresses of members use seeds');
  warnOfUnknownOptions('openMembership', options, names);
}
