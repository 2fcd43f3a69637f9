import type { AnyState } from '../../../replication/state/define.ts';
import type { MemberOptions } from '../../../replication/state/node/member.ts';
import type { StatefulSetOptions } from '../../../replication/state/node/stateful-set.ts';
import type { LinkOptions } from '../../engine-client/link.ts';
import type { AppSettings } from '../app.ts';
import type { MemberSettings } from '../embedded/member.ts';

type MemberOnlyKeys = 'state' | 'members' | 'group' | 'onRequest';

/**
 * Options of {@link openApp}. Those of `openMember` apply to `quorate://`. Other engines ignore them, so that one
 * program runs on any engine. The exception is that external databases reject `encryption` and `tls`.
 */
export interface AppOptions<State extends AnyState = AnyState>
  extends
    AppSettings,
    Omit<MemberOptions, MemberOnlyKeys | 'id' | 'directory' | 'secret' | 'stopOnSignals' | keyof AppSettings>,
    Pick<LinkOptions, 'timeoutMs' | 'pollMs'>,
    MemberSettings {
  /** Your state, as `defineState` returns it. Only for `quorate://` and `memory:`. @defaultValue none */
  readonly state?: State | undefined;
  /** Which member in the URL this process is. @defaultValue none: this process is a client of the members */
  readonly id?: string | undefined;
  /** Where a member keeps its data. Created if missing; its parent must exist. @defaultValue none: a member needs it */
  readonly directory?: string | undefined;
  /**
   * The secret shared by all members and clients; at least 16 bytes. Non-loopback addresses require this option or
   * `tls`. Pass `null` on a trusted network.
   *
   * @defaultValue that of `?secret-file=` or `?secret=` in the URL; repeat `secret-file` to give a list
   */
  readonly secret?: MemberOptions['secret'] | undefined;
  /** Makes this process a member in a StatefulSet, in place of `id` and the members of the URL. @defaultValue none */
  readonly statefulSet?: StatefulSetOptions;
  /**
   * The size of the pool on PostgreSQL and MySQL; at least 4. On PostgreSQL, one more connection listens for
   * changes. An embedded app ignores it.
   *
   * @defaultValue 10
   */
  readonly poolSize?: number;
  /**
   * Whether SIGINT and SIGTERM close the app before they end the process.
   *
   * @defaultValue they do, unless the program has its own handler for the signal
   */
  readonly stopOnSignals?: boolean;
}

/** Options of {@link openApp} on your own database. */
export interface DatabaseAppOptions
  extends AppSettings, Pick<AppOptions, 'timeoutMs' | 'callTimeoutMs' | 'pollMs' | 'stopOnSignals'> {
  /**
   * The table name prefix, which keeps apps apart: up to 24 lowercase letters, digits and `_`. On a server it may
   * name the schema too, as in `staging.quorate`.
   *
   * @defaultValue `'quorate'`
   */
  readonly prefix?: string | undefined;
}

/**
 * The option names of `openApp`. They are written out, because importing a member's option names would load Raft on
 * every engine. The compiler reports a missing name.
 */
export const APP_KEYS = `state coordinator poolSize maxBytes maxKeys segmentBytes onWarning revertTo
  timeoutMs pollMs cluster keepAliveMs tls codec codecs maxFrameBytes maxQueuedBytes maxConnections
  handshakeTimeoutMs silenceTimeoutMs pingIntervalMs reconnectMinMs reconnectMaxMs closeGraceMs secret
  onConnectionProblem onError log callTimeoutMs maxWatches clock random newCluster
  snapshotEveryEntries snapshotEveryBytes electionTimeoutMs heartbeatIntervalMs leaseReads maxClockDrift
  maxApplyBytes maxPendingReads logMemoryBytes trailingEntries maxTrailingEntries stalledWriteMs seed
  maxAppendBytes maxInflightAppends maxInflightBytes maxUncommittedBytes snapshotChunkBytes preVote
  checkQuorum electionPriority failback id listen directory encryption join rejoin moved statefulSet
  stopOnSignals exitOnFailure maxSessions sessionTimeoutMs`;
