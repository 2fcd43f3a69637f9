import { InvalidOptionError, QuorateError, type OptionNames } from '../../core/index.js';
import { isTypoOf, warnOfUnknownOptions } from '../../host/internal.js';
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

/** The options that a member must not lack by mistake, each with what its value looks like. */
const VITAL = [
  ['secret', (value: unknown) => typeof value === 'string' || value instanceof Uint8Array],
  ['seeds', (value: unknown) => typeof value === 'string' && /:\d+$/.test(value)],
] as const;

/**
 * Refuses a misspelt `secret` or `seeds`, which would leave a member open to everybody, or alone. Programs may pass other extra keys, and get
 * a warning.
 *
 * @throws QuorateError with code `unknown-option`, which does not tell the value; InvalidOptionError for addresses in `seed`
 */
export function checkMembershipNames(options: OpenMembershipOptions): void {
  const seed: unknown = options.seed;
  if (typeof seed === 'string' || Array.isArray(seed))
    throw new InvalidOptionError('seed', seed, 'a number; for addresses of members use seeds');
  for (const [name, value] of Object.entries(options)) {
    if (Object.hasOwn(names, name)) continue;
    for (const [meant, fits] of VITAL) {
      if (options[meant] === undefined && isTypoOf(name, meant) && [value].flat().some(fits))
        throw new QuorateError('unknown-option', `${name} is not an option of openMembership; did you mean ${meant}?`);
    }
  }
  warnOfUnknownOptions('openMembership', options, names);
}
